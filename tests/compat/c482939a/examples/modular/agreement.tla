----------------------------- MODULE agreement -----------------------------
(***************************************************************************)
(* The seam (assume-guarantee interface) between store and consensus: the  *)
(* outputs each side may produce, given all earlier outputs (`said`).      *)
(***************************************************************************)
EXTENDS Integers, FiniteSets

CONSTANTS
  \* @type: Set($command);
  Commands,  \* the commands that the store can submit
  Places     \* for model checking only: the number of log positions

\* @typeAlias: command = { client: Int, number: Int, op: Str, key: Str, value: Str };

\* The store may submit any command, at any time and more than once.
Asked(said) == Commands

\* The consensus assigns each log position (place) to one submitted command. It may report decisions at any time and in
\* any order, and may assign one command to several positions.
Decided(said) ==
  {decision \in [place : 1..Places, command : said.Asked] :
     \A other \in said.Decided : other.place = decision.place => other.command = decision.command}
=============================================================================
