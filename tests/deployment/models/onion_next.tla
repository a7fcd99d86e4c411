---- MODULE onion_next ----
\* The next version of `onion`, whose records have a further field.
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
    layers = [core |-> 1, size |-> 1];

  process (grower = 1) == instance Grower(ref layers);
}
*)
====
