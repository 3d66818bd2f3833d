//! A program with one etcd-client: load NAME ENDPOINTS SECONDS RATE [CA-FILE], see test/suites/README.md.
use etcd_client::{
    Certificate, Client, Compare, CompareOp, ConnectOptions, LockOptions, PutOptions, TlsOptions,
    Txn, TxnOp, WatchOptions,
};
use std::sync::Arc;
use std::sync::atomic::{AtomicI32, Ordering};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};
use tokio::task::JoinSet;

type Outcome = Result<(), Box<dyn std::error::Error + Send + Sync>>;

const TIMEOUT: Duration = Duration::from_secs(20);

async fn call(what: &str, once: impl Future<Output = Outcome>) {
    let at = SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .unwrap()
        .as_millis();
    let began = Instant::now();
    let problem = match tokio::time::timeout(TIMEOUT, once).await {
        Ok(Ok(())) => String::new(),
        Ok(Err(error)) => error.to_string().replace('\n', " "),
        Err(_) => format!("no answer within {TIMEOUT:?}"),
    };
    println!(
        "{what} {at} {:.3} {problem}",
        began.elapsed().as_secs_f64() * 1000.0
    );
}

struct Workers {
    seconds: f64,
    rate: f64,
    client: Client,
    running: JoinSet<()>,
}

impl Workers {
    /// Does the same again and again, without a pause or at the rate.
    fn add<F: Future<Output = Outcome> + Send>(
        &mut self,
        what: &'static str,
        once: impl Fn(Client) -> F + Send + Sync + 'static,
    ) {
        let end = Instant::now() + Duration::from_secs_f64(self.seconds);
        let pause = Duration::from_secs_f64(if self.rate > 0.0 {
            1.0 / self.rate
        } else {
            0.0
        });
        let client = self.client.clone();
        self.running.spawn(async move {
            while Instant::now() < end {
                let next = Instant::now() + pause;
                call(what, once(client.clone())).await;
                tokio::time::sleep_until(next.into()).await;
            }
        });
    }
}

fn expect(ok: bool, text: impl std::fmt::Display) -> Outcome {
    if ok {
        Ok(())
    } else {
        Err(format!("wrong answer: {text}").into())
    }
}

async fn transaction(mut client: Client, key: String) -> Outcome {
    let got = client.get(key.as_str(), None).await?;
    let (count, revision) = match got.kvs().first() {
        Some(kv) => (kv.value_str()?.parse::<u64>()?, kv.mod_revision()),
        None => (0, 0),
    };
    let reread = TxnOp::get(key.as_str(), None);
    let txn = Txn::new()
        .when([Compare::mod_revision(
            key.as_str(),
            CompareOp::Equal,
            revision,
        )])
        .and_then([
            TxnOp::put(key.as_str(), (count + 1).to_string(), None),
            reread.clone(),
        ])
        .or_else([reread]);
    let done = client.txn(txn).await?;
    expect(
        done.succeeded() && done.op_responses().len() == 2,
        format!("nobody else writes {key}"),
    )
}

async fn watch(mut client: Client, key: String) -> Outcome {
    let value = format!("{:?}", SystemTime::now());
    let before = client.get(key.as_str(), None).await?;
    let next = before.header().ok_or("no header")?.revision() + 1;
    // A member may be behind: without a revision the watch could begin with the last write.
    let mut events = client
        .watch(
            key.as_str(),
            Some(WatchOptions::new().with_start_revision(next)),
        )
        .await?;
    let created = events.message().await?.ok_or("the watch ended")?;
    expect(created.created(), "no watcher")?;
    client.put(key.as_str(), value.as_str(), None).await?;
    let seen = events.message().await?.ok_or("the watch ended")?;
    let kv = seen
        .events()
        .first()
        .and_then(|event| event.kv())
        .ok_or("no event")?;
    expect(
        kv.value() == value.as_bytes(),
        format!("{key} became {value}, the watch says {}", kv.value_str()?),
    )
}

async fn lease(mut client: Client, key: String) -> Outcome {
    let lease = client.lease_grant(30, None).await?.id();
    client
        .put(key.as_str(), "", Some(PutOptions::new().with_lease(lease)))
        .await?;
    client.lease_keep_alive(lease).await?;
    client.lease_revoke(lease).await?;
    expect(
        client.get(key.as_str(), None).await?.kvs().is_empty(),
        format!("{key} outlived its lease"),
    )
}

/// Ten keep-alives on one stream.
async fn keep_alive(mut client: Client, lease: i64) -> Outcome {
    let (mut keeper, mut answers) = client.lease_keep_alive(lease).await?;
    for _ in 1..10 {
        keeper.keep_alive().await?;
        let left = answers.message().await?.ok_or("the stream ended")?.ttl();
        expect(left == 60, format!("{left} s are left"))?;
    }
    Ok(())
}

async fn lock(mut client: Client, name: String, holders: Arc<AtomicI32>) -> Outcome {
    let lease = client.lease_grant(10, None).await?.id();
    let held = client
        .lock(
            format!("{name}/lock"),
            Some(LockOptions::new().with_lease(lease)),
        )
        .await?;
    let alone = holders.fetch_add(1, Ordering::SeqCst) == 0;
    let written = client.put(format!("{name}/guarded"), "x", None).await;
    holders.fetch_sub(1, Ordering::SeqCst);
    client.unlock(held.key()).await?;
    client.lease_revoke(lease).await?;
    written?;
    expect(alone, "two hold the lock")
}

#[tokio::main]
async fn main() -> Outcome {
    let args: Vec<String> = std::env::args().collect();
    let (name, endpoints) = (&args[1], args[2].split(',').collect::<Vec<_>>());
    let options = match args.get(5) {
        Some(file) => {
            let ca = Certificate::from_pem(std::fs::read(file)?);
            ConnectOptions::new().with_tls(TlsOptions::new().ca_certificate(ca))
        }
        None => ConnectOptions::new(),
    };
    let mut client = Client::connect(endpoints, Some(options)).await?;
    let mut workers = Workers {
        seconds: args[3].parse()?,
        rate: args[4].parse()?,
        client: client.clone(),
        running: JoinSet::new(),
    };

    for size in [1, 1 << 10, 8 << 10, 64 << 10, 1 << 20] {
        let key = format!("{name}/size/{size}");
        call("write", async {
            Ok(client
                .put(key.as_str(), "x".repeat(size), None)
                .await
                .map(|_| ())?)
        })
        .await;
        workers.add("read", move |mut client| {
            let key = key.clone();
            async move {
                let got = client.get(key.as_str(), None).await?;
                expect(
                    got.kvs().first().is_some_and(|kv| kv.value().len() == size),
                    key,
                )
            }
        });
    }
    for i in 0..3 {
        let key = format!("{name}/write/{i}");
        workers.add("write", move |mut client| {
            let key = key.clone();
            async move { Ok(client.put(key, "x".repeat(100), None).await.map(|_| ())?) }
        });
    }
    let key = format!("{name}/counter");
    workers.add("transaction", move |client| {
        transaction(client, key.clone())
    });
    for i in 0..2 {
        let key = format!("{name}/watch/{i}");
        workers.add("watch", move |client| watch(client, key.clone()));
    }
    let key = format!("{name}/leased");
    workers.add("lease", move |client| lease(client, key.clone()));
    let held = client.lease_grant(60, None).await?.id();
    workers.add("keep-alive", move |client| keep_alive(client, held));
    let holders = Arc::new(AtomicI32::new(0));
    for _ in 0..2 {
        let (name, holders) = (name.clone(), holders.clone());
        workers.add("lock", move |client| {
            lock(client, name.clone(), holders.clone())
        });
    }
    workers.running.join_all().await;
    Ok(())
}
