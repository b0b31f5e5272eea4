//! One OmniPaxos server as a node for `check nodes`. The protocol is in docs/reference/node-protocol.md.
//!
//! The orders are `campaign`, `write VALUE` and `stop`. With `--snapshots`, the library may catch
//! up a follower with a snapshot. The library's state is private, so the node reports no `state`.

use std::error::Error;
use std::io::{self, BufWriter, Write};
use std::panic::{self, AssertUnwindSafe};

use omnipaxos::messages::Message;
use omnipaxos::storage::{Entry, Snapshot};
use omnipaxos::util::LogEntry;
use omnipaxos::{ClusterConfig, OmniPaxos, ServerConfig};
use omnipaxos_storage::memory_storage::MemoryStorage;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

const CHECKER: &str = "c0";

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Command(String);

impl Entry for Command {
    type Snapshot = Commands;
}

/// A snapshot that keeps every command, so that the decided log can be read back from it.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Commands(Vec<Command>);

impl Snapshot<Command> for Commands {
    fn create(entries: &[Command]) -> Self {
        Self(entries.to_vec())
    }

    fn merge(&mut self, delta: Self) {
        self.0.extend(delta.0);
    }

    fn use_snapshots() -> bool {
        std::env::args().any(|arg| arg == "--snapshots")
    }
}

#[derive(Deserialize)]
struct Envelope {
    dest: String,
    body: Input,
}

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "lowercase")]
enum Input {
    Init {
        node_id: String,
        node_ids: Vec<String>,
    },
    Order {
        order: String,
    },
    Status,
    /// A message of another node. Its `type` only labels the diagrams.
    #[serde(untagged)]
    Peer {
        /// The message as JSON text, because untagged variants cannot hold all that serde can.
        message: String,
    },
}

/// A destination and a body.
type Output = (String, Value);

struct Node {
    size: u64,
    server: OmniPaxos<Command, MemoryStorage<Command>>,
}

fn cluster(configuration_id: u32, size: u64) -> ClusterConfig {
    ClusterConfig {
        configuration_id,
        nodes: (1..=size).collect(),
        flexible_quorum: None,
    }
}

impl Node {
    fn new(pid: u64, size: u64) -> Result<Self, Box<dyn Error>> {
        let config = ServerConfig {
            pid,
            buffer_size: 8, // The default allocates megabytes at every init.
            ..Default::default()
        };
        let server = cluster(1, size).build_for_server(config, MemoryStorage::default())?;
        Ok(Self { size, server })
    }

    fn handle(&mut self, input: &Input) -> Result<Vec<Output>, Box<dyn Error>> {
        match input {
            Input::Init { node_id, node_ids } => {
                *self = Self::new(node_id[1..].parse()?, node_ids.len() as u64)?;
            }
            Input::Status => return Ok(vec![(CHECKER.into(), self.status())]),
            Input::Order { order } => {
                if !self.carry_out(order) {
                    return Ok(vec![(CHECKER.into(), json!({"type": "refuse"}))]);
                }
            }
            Input::Peer { message } => self.server.handle_incoming(serde_json::from_str(message)?),
        }
        self.outgoing()
    }

    /// Carries out an order, and reports whether it was enabled.
    fn carry_out(&mut self, order: &str) -> bool {
        match order.split_once(' ').unwrap_or((order, "")) {
            ("campaign", _) => {
                self.server.try_become_leader();
                true
            }
            ("write", value) => self.server.append(Command(value.into())).is_ok(),
            ("stop", _) => self.server.reconfigure(cluster(2, self.size), None).is_ok(),
            _ => false,
        }
    }

    fn outgoing(&mut self) -> Result<Vec<Output>, Box<dyn Error>> {
        let mut messages = Vec::new();
        self.server.take_outgoing_messages(&mut messages);
        let mut outputs = Vec::new();
        for message in messages {
            // The order `campaign` stands in for leader election, so heartbeats are dropped.
            if let Message::SequencePaxos(paxos) = &message {
                let text = format!("{:?}", paxos.msg);
                let kind = text.split('(').next();
                let body = json!({"type": kind, "message": serde_json::to_string(&message)?});
                outputs.push((format!("n{}", message.get_receiver()), body));
            }
        }
        Ok(outputs)
    }

    /// Returns the decided log as an application would read it.
    fn status(&self) -> Value {
        let decided = self.server.read_decided_suffix(0).unwrap_or_default();
        let log: Vec<Value> = decided
            .into_iter()
            .flat_map(|entry| match entry {
                LogEntry::Decided(command) => vec![command],
                LogEntry::Snapshotted(snapshot) => snapshot.snapshot.0,
                LogEntry::StopSign(..) => vec![Command("stop".into())],
                other => panic!("the decided log contains {other:?}"),
            })
            .map(|command| json!({"data": command.0}))
            .collect();
        json!({"type": "status_ok", "commit": log.len(), "log": log})
    }
}

/// Reports a panic of the library as a violation. A crash of this process would give no verdict.
fn report_panic(payload: &(dyn std::any::Any + Send), input: &Input) -> Vec<Output> {
    let text = payload
        .downcast_ref::<String>()
        .map(String::as_str)
        .or_else(|| payload.downcast_ref::<&str>().copied());
    let error = json!({"type": "error", "text": text.unwrap_or("panic")});
    let mut outputs = vec![(CHECKER.into(), error)];
    if matches!(input, Input::Status) {
        outputs.push((CHECKER.into(), json!({"type": "status_ok"})));
    }
    outputs
}

fn main() -> Result<(), Box<dyn Error>> {
    let mut node = Node::new(1, 3)?; // The first input is an init, which replaces it.
    let mut stdout = BufWriter::new(io::stdout().lock());
    for line in io::stdin().lines() {
        let Envelope { dest: src, body } = serde_json::from_str(&line?)?;
        let outputs = panic::catch_unwind(AssertUnwindSafe(|| node.handle(&body)))
            .unwrap_or_else(|payload| Ok(report_panic(payload.as_ref(), &body)))?;
        for (dest, body) in outputs {
            writeln!(
                stdout,
                "{}",
                json!({"src": src, "dest": dest, "body": body})
            )?;
        }
        if matches!(body, Input::Status) {
            stdout.flush()?;
        }
    }
    Ok(())
}
