---- MODULE parcels ----
\* A desk that stores opaque values as the elements of a set, the keys of a function and the items of a sequence.
\* @crashes: 0;
EXTENDS Naturals, Sequences, TLC

CONSTANT
  \* @rust: crate::parcels::Parcel;
  Parcels

(*
--mpcal Desk {
  import Requests, Replies;

  \* @durable
  archetype Clerk(ref arrivals, ref receipts, ref known)
  variables visits = <<>>, shelf = <<>>;
  {
    accept:
      while (TRUE) {
        with (parcel = arrivals) {
          visits := (parcel :> IF parcel \in DOMAIN visits THEN visits[parcel] + 1 ELSE 1) @@ visits;
          shelf := IF parcel \in known THEN shelf ELSE Append(shelf, parcel);
          known := known \cup {parcel};
          receipts := [visits |-> visits[parcel], shelf |-> shelf];
        };
      };
  }

  variables
    arrivals = 2; receipts = {};
    \* @durable
    known = {};

  process (clerk = 0) == instance Clerk(ref arrivals, ref receipts, ref known)
    mapping arrivals via Requests(Parcels)
    mapping receipts via Replies;
}
*)
====
