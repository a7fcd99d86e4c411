mod model {
    mpcal_macros::mpcal! { r#"
        --mpcal Relay {
          mapping macro Inbox {
            read { await $variable # <<>>; with (m = Head($variable)) { $variable := Tail($variable); yield m; }; }
            write { yield Append($variable, $value); }
          }
          archetype Node(ref network[_], ref count)
          {
            start:
              network[1] := [kind |-> "hello", from |-> self];
              count := count + 1;
          }
          variables network = [i \in 1..2 |-> <<>>], count = 0;
          process (node \in 1..2) == instance Node(ref network[_], ref count)
            mapping network[_] via Inbox;
        }
    "# }
}
