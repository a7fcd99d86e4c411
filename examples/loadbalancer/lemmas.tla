------------------------------- MODULE lemmas -------------------------------
\* A proof of `WholeOrNothing` for any number of servers, clients, downloads, lost messages and crashes. The file has
\* the model's two versions. Check it with `mpcal-build prove --crashes lemmas.tla`.
\*
\* Each answer has a part of the version that it names, so a client always holds a prefix of one version.
EXTENDS loadbalancer

Versions == {Old, New, NoSuchFile}

\* TRUE if all messages in `inbox` pass `Test`. An inbox stores no empty queue.
AllPass(inbox, Test(_)) ==
  \A from \in DOMAIN inbox : \A i \in DOMAIN inbox[from] : Test(inbox[from][i])

IsQuestion(m) == m.from \in Clients /\ m.file = "file"

IsAnswer(m) ==
  /\ m.from \in Servers
  /\ \E v \in Versions :
       /\ m.version = v.version
       /\ IF m.at \in DOMAIN v.parts THEN m.parts = <<v.parts[m.at]>> ELSE m.parts = <<>>
       /\ m.last = (m.at >= Len(v.parts))

KnownVersions == files["file"] \subseteq Versions

ValidQuestions == \A p \in Servers \cup {Balancer} : AllPass(questions[p], IsQuestion)

ValidAnswers == \A c \in Clients : AllPass(answers[c], IsAnswer)

KnownSources == \A c \in Clients : source[c] \in Servers \cup {Balancer} /\ file[c] \in {NoFile, "file"}

HoldsPrefix ==
  \A c \in Clients :
    /\ version[c] = AnyVersion => parts[c] = <<>>
    /\ \A v \in Versions : version[c] = v.version =>
         Len(parts[c]) <= Len(v.parts) /\ \A i \in DOMAIN v.parts : i <= Len(parts[c]) => parts[c][i] = v.parts[i]
=============================================================================
