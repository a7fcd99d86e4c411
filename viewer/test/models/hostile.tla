---- MODULE hostile ----
\* </script><script>window.injected = 1</script><!-- Every string here must stay text.
EXTENDS Naturals, Sequences, TLC

Sender == "<img src=x onerror=window.injected=1>"
Receiver == "</text>;%%{init}%%#end"
Payload == "</script><script>window.injected=1</script>]]>&amp;\"\n"

(* --mpcal Hostile {
  import ReliableLink;

  archetype Send(ref net[_])
  {
    send:
      either {
        \* <b onclick="window.injected=1">bold</b>
        net[Receiver] := [kind |-> Payload, constructor |-> Payload];
      } or {
        await FALSE;
      };
  }

  archetype Receive(ref net[_], ref seen)
  {
    receive:
      seen := {net[self].kind};
  }

  variables net = [node \in {Sender, Receiver} |-> <<>>], seen = {};

  process (sender = Sender) == instance Send(ref net[_])
    mapping net[_] via ReliableLink;
  process (receiver = Receiver) == instance Receive(ref net[_], ref seen)
    mapping net[_] via ReliableLink;
} *)

\* BEGIN TRANSLATION
\* END TRANSLATION

Unseen == \A text \in seen : text = "<style>*{display:none}</style>"
====
