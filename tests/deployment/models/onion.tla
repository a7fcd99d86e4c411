---- MODULE onion ----
\* A durable variable whose type contains itself, and is therefore the dynamic `Value`.
\* @crashes: 0;
\* @small: layers;
EXTENDS Naturals

(*
--mpcal Onion {
  archetype Grower(ref layers) {
    grow: layers := <<layers>>;
  }

  variables
    \* @durable
    layers = [core |-> 1];

  process (grower = 1) == instance Grower(ref layers);
}
*)
====
