-------------------------------- MODULE echo --------------------------------
\* An echo server: it returns each message to the caller that sent it.
EXTENDS Naturals, Sequences, TLC

CONSTANTS NumCallers, Rounds

Server == 0
Callers == 1..NumCallers

(*
--mpcal Echo {
  \* A network like TCP: no message is lost, and each sender's messages arrive in order.
  import ReliableLink;

  archetype Echoer(ref network[_])
  variables served = 0;
  {
    echo:
      while (served < NumCallers * Rounds) {
        with (message = network[self]) {
          network[message.from] := message;
        };
        served := served + 1;
      };
  }

  archetype Caller(ref network[_])
  variables word = 0;
  {
    say:
      while (word < Rounds) {
        word := word + 1;
        network[Server] := [from |-> self, word |-> word];

        hear:
          with (message = network[self]) {
            assert message.word = word;
          };
      };
  }

  variables
    network = [node \in {Server} \cup Callers |-> <<>>];

  fair process (server = Server) == instance Echoer(ref network[_])
    mapping network[_] via ReliableLink;

  fair process (caller \in Callers) == instance Caller(ref network[_])
    mapping network[_] via ReliableLink;
}

\* BEGIN PLUSCAL TRANSLATION
--algorithm Echo {
  variables
    network = [node \in {Server} \cup Callers |-> <<>>];

  fair process (server = Server)
  variables served = 0;
  {
    echo:
      while (served < NumCallers * Rounds) {
        \* Read network[self] via ReliableLink
        with (sender \in DOMAIN network[Server];
              queue = network[Server][sender];
              network2 = [network EXCEPT
                           ![Server] = [other \in {known \in DOMAIN network[Server] :
                                                    known # sender \/ Len(queue) > 1} |->
                                         IF other = sender THEN Tail(queue) ELSE network[Server][other]]];
              message = Head(queue)) {
          \* Write network[message.from] via ReliableLink
          network := [network2 EXCEPT
                       ![message.from] =
                         [other \in DOMAIN network2[message.from] \cup {Server} |->
                           IF other # Server THEN network2[message.from][other]
                           ELSE IF Server \in DOMAIN network2[message.from]
                           THEN Append(network2[message.from][other], message)
                           ELSE <<message>>]];
        };
        served := served + 1;
      };
  }

  fair process (caller \in Callers)
  variables word = 0;
  {
    say:
      while (word < Rounds) {
        word := word + 1;
        \* Write network[Server] via ReliableLink
        with (value = [from |-> self, word |-> word]) {
          network[Server] :=
            [other \in DOMAIN network[Server] \cup {self} |->
              IF other # self THEN network[Server][other]
              ELSE IF self \in DOMAIN network[Server] THEN Append(network[Server][other], value)
              ELSE <<value>>];
        };
        hear:
          \* Read network[self] via ReliableLink
          with (sender \in DOMAIN network[self]; queue = network[self][sender]) {
            network[self] :=
              [other \in {known \in DOMAIN network[self] : known # sender \/ Len(queue) > 1} |->
                IF other = sender THEN Tail(queue) ELSE network[self][other]];
            with (message = Head(queue)) {
              assert message.word = word;
            };
          };
      };
  }
}
\* END PLUSCAL TRANSLATION
*)

\* BEGIN TRANSLATION
\* END TRANSLATION

\* A caller's inbox contains only echoes of its own messages. An inbox has one queue for each sender.
OwnEcho ==
  \A c \in Callers : \A sender \in DOMAIN network[c] :
    \A n \in DOMAIN network[c][sender] : network[c][sender][n].from = c

\* Every caller eventually receives all its echoes and terminates.
AllAnswered == <>(\A c \in Callers : pc[c] = "Done")
=============================================================================
