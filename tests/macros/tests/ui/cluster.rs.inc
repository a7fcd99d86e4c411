mod model {
    mpcal_macros::mpcal! { r#"
        --mpcal Cluster {
          mapping macro Inbox {
            read { await $variable # <<>>; with (m = Head($variable)) { $variable := Tail($variable); yield m; }; }
            write { yield Append($variable, $value); }
          }
          mapping macro Alarm {
            read { either { yield TRUE; } or { yield FALSE; }; }
            write { yield $value; }
          }
          archetype Member(ref network[_], ref alarm, ref total, limit, nickname)
          variables message, mood = "calm", seen = {};
          {
            receive:
              message := network[self];
              if (message.kind = "add") {
                total := total + message.amount;
              } else if (message.kind = "who") {
                network[message.from] := [kind |-> "iam", name |-> nickname];
              };
              if (alarm /\ total > limit) {
                mood := "tense";
              } else if (mood = "tense") {
                mood := "calm";
              };
              seen := seen \cup {message.kind};
            start:
              network[2] := [kind |-> "add", amount |-> 1];
              network[2] := [kind |-> "who", from |-> self];
          }
          variables network = [n \in 1..2 |-> <<>>], alarm = FALSE, total = 0;
          process (member \in 1..2) == instance Member(ref network[_], ref alarm, ref total, 3, "m")
            mapping network[_] via Inbox
            mapping alarm via Alarm;
        }
    "# }
}

impl model::Inbox for mpcal_runtime::resource::Mailboxes<i64, model::Message> {}
impl model::Alarm for mpcal_runtime::resource::Timer {}

fn network() -> mpcal_runtime::resource::Mailboxes<i64, model::Message> {
    mpcal_runtime::resource::Mailboxes::local([1, 2], &mpcal_runtime::resource::MailboxConfig::default())
}

fn alarm() -> mpcal_runtime::resource::Timer {
    mpcal_runtime::resource::Timer::new(std::time::Duration::from_secs(1))
}
