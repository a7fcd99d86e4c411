//! A node of the model `stubs` in `mailboxes.rs`.

use mpcal_runtime::deploy::BindContext;
use mpcal_runtime::resource::{
    Dummy, InputSender, MailboxLengths, Mailboxes, OutputReceiver, WithWriteType,
};
use mpcal_runtime::value::Seq;

mod model {
    mpcal_runtime::include_model!("stubs");
}

impl model::Queue for Mailboxes<i64, i64> {}
impl model::Length for WithWriteType<MailboxLengths<i64, i64>, Seq<i64>> {}

fn main() -> std::process::ExitCode {
    model::deployment()
        .bind_net(|worker| Ok(worker.synchronous_mailboxes()?))
        .bind_net_len(|worker| Ok(worker.synchronous_mailboxes()?.lengths().with_write_type()))
        .bind_question(BindContext::input)
        .bind_answer(BindContext::output)
        .bind_finished(|_| Ok(Dummy::new(false)))
        .serve_worker(|worker| async move {
            let questions: InputSender<i64> = worker.handle("question")?;
            let answers: OutputReceiver<i64> = worker.handle("answer")?;
            questions.send(42).await;
            println!("answer: {}", answers.receive().await);
            Ok(())
        })
        .main()
}
