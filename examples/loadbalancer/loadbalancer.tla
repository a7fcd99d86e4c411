---------------------------- MODULE loadbalancer ----------------------------
(***************************************************************************)
(* A load-balanced file service. A client requests a file one part at a    *)
(* time. The balancer forwards the first request to any server that seems  *)
(* alive. That server answers the client directly and receives the         *)
(* remaining requests. If it crashes during the download, the client goes  *)
(* back to the balancer.                                                   *)
(*                                                                         *)
(* Servers may hold different versions of a file, as in a rolling update.  *)
(* The first part fixes the version of a download, and the client rejects  *)
(* parts of other versions.                                                *)
(***************************************************************************)
EXTENDS Integers, Sequences, TLC

CONSTANTS
  NumServers, NumClients,
  Tries,     \* the number of failed requests for one part after which a client gives up
  \* The parts into which files are split.
  \* @rust: Bytes;
  Parts,
  \* For model checking only: two parts, the number of downloads, and the number of lost messages and wrong suspicions.
  A, B, Wishes, Faults

ASSUME NumServers > 0 /\ NumClients > 0 /\ Tries > 0

Balancer == 0
Servers == 1..NumServers
Clients == (NumServers + 1)..(NumServers + NumClients)

NoFile == ""
AnyVersion == ""

NoVersion == "none"
NoSuchFile == [version |-> NoVersion, parts |-> <<>>]

\* The two versions of the file that are used in model checking.
Old == [version |-> "old", parts |-> <<A, B>>]
New == [version |-> "new", parts |-> <<B, A, A>>]

(*
--mpcal LoadBalancer {
  import LossyLink, FailureDetector, Requests, Replies, Timer;

  \* A server's copy of a file. Each read may find another version, or no file.
  mapping macro Disk {
    read {
      with (file \in $variable) {
        yield file;
      };
    }
    write {
      assert FALSE;
    }
  }

  archetype Balance(ref questions[_], ref dead[_])
  {
    balance:
      while (TRUE) {
        \* The runtime resolves this choice fairly, which spreads the load over the servers.
        with (server \in Servers) {
          await ~dead[server];
          questions[server] := questions[self];
        };
      };
  }

  archetype Server(ref questions[_], ref answers[_], ref files[_])
  {
    serve:
      while (TRUE) {
        with (question = questions[self]; file = files[question.file]) {
          \* A shorter version may lack this part. The client sees the version in the answer and retries.
          answers[question.from] := [
            from |-> self, file |-> question.file, at |-> question.at, version |-> file.version,
            parts |-> IF question.at \in DOMAIN file.parts THEN <<file.parts[question.at]>> ELSE <<>>,
            last |-> question.at >= Len(file.parts)
          ];
        };
      };
  }

  archetype Client(ref questions[_], ref answers[_], ref wish, ref told, ref late)
  variables file = NoFile, version = AnyVersion, parts = <<>>, tries = 0, source = Balancer;
  {
    want:
      while (TRUE) {
        file := wish;
        version := AnyVersion;
        parts := <<>>;
        tries := Tries;
        source := Balancer;

        ask:
          while (file # NoFile) {
            questions[source] := [from |-> self, file |-> file, at |-> Len(parts) + 1];
            late := TRUE;

            take:
              either {
                with (answer = answers[self]) {
                  if (answer.file # file \/ answer.at # Len(parts) + 1) {
                    \* Discard a stale or duplicate answer.
                    goto take;
                  } else if (version \notin {AnyVersion, answer.version}) {
                    tries := tries - 1;
                    source := Balancer;
                  } else {
                    \* Stay with this server, because the others may have another version.
                    source := answer.from;
                    version := answer.version;
                    parts := parts \o answer.parts;
                    tries := Tries;
                    if (answer.last) {
                      told := [file |-> file, version |-> version, parts |-> parts];
                      file := NoFile;
                    };
                  };
                };
              } or {
                await late;
                tries := tries - 1;
                source := Balancer;
              };

            check:
              if (file # NoFile /\ tries = 0) {
                told := [file |-> file, version |-> AnyVersion, parts |-> <<>>];
                file := NoFile;
              };
          };
      };
  }

  variables
    questions = [process \in Servers \cup {Balancer} |-> <<>>];
    answers = [client \in Clients |-> <<>>];
    files = [file \in {"file"} |-> {Old, New, NoSuchFile}];
    dead = [server \in Servers |-> FALSE];
    wishes = Wishes;
    told = {};
    late = FALSE;
    faults = Faults;

  fair process (balance = Balancer) == instance Balance(ref questions[_], ref dead[_])
    mapping questions[_] via LossyLink(ref faults)
    mapping dead[_] via FailureDetector(ref faults);

  fair process (server \in Servers) == instance Server(
    ref questions[_],
    ref answers[_],
    ref files[_]
  )
    mapping questions[_] via LossyLink(ref faults)
    mapping answers[_] via LossyLink(ref faults)
    mapping files[_] via Disk;

  fair process (client \in Clients) == instance Client(
    ref questions[_],
    ref answers[_],
    ref wishes,
    ref told,
    ref late
  )
    mapping questions[_] via LossyLink(ref faults)
    mapping answers[_] via LossyLink(ref faults)
    mapping wishes via Requests({"file"})
    mapping told via Replies
    mapping late via Timer;
}

\* BEGIN PLUSCAL TRANSLATION
--algorithm LoadBalancer {
  variables
    questions = [process2 \in Servers \cup {Balancer} |-> <<>>];
    answers = [client \in Clients |-> <<>>];
    files = [file2 \in {"file"} |-> {Old, New, NoSuchFile}];
    dead = [server \in Servers |-> FALSE];
    wishes = Wishes;
    told = {};
    late = FALSE;
    faults = Faults;
    faultsEnded = FALSE;

  fair process (balance = Balancer)
  {
    balance_:
      while (TRUE) {
        either {
          \* The runtime resolves this choice fairly, which spreads the load over the servers.
          with (server \in Servers) {
            \* Read dead[server] via FailureDetector
            with (branch \in 1..2) {
              await branch = 2 => faults > 0;
              await branch = 2 => ~faultsEnded;
              with (deadRead \in {IF branch = 1 THEN dead[server] ELSE ~dead[server]};
                    faults2 \in {IF branch = 1 THEN faults ELSE faults - 1}) {
                await ~deadRead;
                \* Read questions[self] via LossyLink
                with (sender \in DOMAIN questions[Balancer];
                      queue = questions[Balancer][sender];
                      questions2 = [questions EXCEPT
                                     ![Balancer] =
                                       [other \in {known \in DOMAIN questions[Balancer] :
                                                    known # sender \/ Len(queue) > 1} |->
                                         IF other = sender THEN Tail(queue) ELSE questions[Balancer][other]]];
                      questionsRead = Head(queue)) {
                  \* Write questions[server] via LossyLink
                  either {
                    questions := [questions2 EXCEPT
                                   ![server] = [other \in DOMAIN questions2[server] \cup {Balancer} |->
                                                 IF other # Balancer THEN questions2[server][other]
                                                 ELSE IF Balancer \in DOMAIN questions2[server]
                                                 THEN Append(questions2[server][other], questionsRead)
                                                 ELSE <<questionsRead>>]];
                    faults := faults2;
                  } or {
                    await faults2 > 0;
                    await ~faultsEnded;
                    faults := faults2 - 1;
                    questions := [questions2 EXCEPT ![server] = questions2[server]];
                  };
                };
              };
            };
          };
        } or {
          await ~faultsEnded;
          await faults > 0;
          faultsEnded := TRUE;
        };
      };
  }

  fair process (server \in Servers)
  {
    serve:
      while (TRUE) {
        \* Read questions[self] via LossyLink
        with (sender \in DOMAIN questions[self]; queue = questions[self][sender]) {
          questions[self] :=
            [other \in {known \in DOMAIN questions[self] : known # sender \/ Len(queue) > 1} |->
              IF other = sender THEN Tail(queue) ELSE questions[self][other]];
          with (question = Head(queue)) {
            \* Read files[question.file] via Disk
            with (file2 \in files[question.file]) {
              \* A shorter version may lack this part. The client sees the version in the answer and retries.
              \* Write answers[question.from] via LossyLink
              with (value = [from |-> self, file |-> question.file, at |-> question.at, version |-> file2.version,
                             parts |-> IF question.at \in DOMAIN file2.parts THEN <<file2.parts[question.at]>>
                                       ELSE <<>>,
                             last |-> question.at >= Len(file2.parts)]) {
                either {
                  answers[question.from] :=
                    [other \in DOMAIN answers[question.from] \cup {self} |->
                      IF other # self THEN answers[question.from][other]
                      ELSE IF self \in DOMAIN answers[question.from] THEN Append(answers[question.from][other], value)
                      ELSE <<value>>];
                } or {
                  await faults > 0;
                  await ~faultsEnded;
                  faults := faults - 1;
                  answers[question.from] := answers[question.from];
                };
              };
            };
          };
        };
      };
  }

  fair process (client2 \in Clients)
  variables file = NoFile; version = AnyVersion; parts = <<>>; tries = 0; source = Balancer;
  {
    want:
      while (TRUE) {
        \* Read wish via Requests
        with (Choices = {"file"}) {
          await wishes > 0;
          with (request \in Choices) {
            wishes := wishes - 1;
            file := request;
          };
        };
        version := AnyVersion;
        parts := <<>>;
        tries := Tries;
        source := Balancer;
        ask:
          while (file # NoFile) {
            \* Write questions[source] via LossyLink
            with (value = [from |-> self, file |-> file, at |-> Len(parts) + 1]) {
              either {
                questions[source] :=
                  [other \in DOMAIN questions[source] \cup {self} |->
                    IF other # self THEN questions[source][other]
                    ELSE IF self \in DOMAIN questions[source] THEN Append(questions[source][other], value)
                    ELSE <<value>>];
              } or {
                await faults > 0;
                await ~faultsEnded;
                faults := faults - 1;
                questions[source] := questions[source];
              };
            };
            \* Write late via Timer
            assert TRUE;
            late := late;
            take:
              either {
                \* Read answers[self] via LossyLink
                with (sender \in DOMAIN answers[self]; queue = answers[self][sender]) {
                  answers[self] :=
                    [other \in {known \in DOMAIN answers[self] : known # sender \/ Len(queue) > 1} |->
                      IF other = sender THEN Tail(queue) ELSE answers[self][other]];
                  with (answer = Head(queue)) {
                    if (answer.file # file \/ answer.at # Len(parts) + 1) {
                      goto take;
                    } else if (version \notin {AnyVersion, answer.version}) {
                      tries := tries - 1;
                      source := Balancer;
                    } else {
                      \* Stay with this server, because the others may have another version.
                      source := answer.from;
                      version := answer.version;
                      parts := parts \o answer.parts;
                      tries := Tries;
                      if (answer.last) {
                        \* Write told via Replies
                        told := told \cup {[file |-> file, version |-> version, parts |-> parts]};
                        file := NoFile;
                      };
                    };
                  };
                };
              } or {
                \* Read late via Timer
                await TRUE;
                tries := tries - 1;
                source := Balancer;
              };
            check:
              if (file # NoFile /\ tries = 0) {
                \* Write told via Replies
                told := told \cup {[file |-> file, version |-> AnyVersion, parts |-> <<>>]};
                file := NoFile;
              };
          };
      };
  }
}
\* END PLUSCAL TRANSLATION
*)

\* BEGIN TRANSLATION
\* END TRANSLATION

\* Every download yields one complete version of the file, or nothing.
WholeOrNothing == \A answer \in told : answer.parts \in {<<>>, Old.parts, New.parts}

\* Every download eventually ends, with a file or an error.
Answered == []<>(wishes = 0 /\ \A client \in Clients : file[client] = NoFile)
=============================================================================
