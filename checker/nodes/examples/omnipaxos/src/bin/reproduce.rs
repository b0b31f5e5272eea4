//! Reproduces both bugs with nothing but omnipaxos and its MemoryStorage, in default settings and
//! over FIFO links. It fails if one of them no longer occurs.

use std::collections::BTreeSet;

use omnipaxos::storage::{Entry, Snapshot};
use omnipaxos::util::LogEntry;
use omnipaxos::{ClusterConfig, OmniPaxos, ServerConfig};
use omnipaxos_storage::memory_storage::MemoryStorage;
use serde::{Deserialize, Serialize};

/// Adds a key to a replicated set.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Insert(char);

impl Entry for Insert {
    type Snapshot = Keys;
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Keys(BTreeSet<char>);

impl Snapshot<Insert> for Keys {
    fn create(entries: &[Insert]) -> Self {
        Self(entries.iter().map(|insert| insert.0).collect())
    }

    fn merge(&mut self, delta: Self) {
        self.0.extend(delta.0);
    }

    fn use_snapshots() -> bool {
        true
    }
}

type Server = OmniPaxos<Insert, MemoryStorage<Insert>>;

fn cluster(configuration_id: u32) -> ClusterConfig {
    ClusterConfig {
        configuration_id,
        nodes: vec![1, 2, 3],
        flexible_quorum: None,
    }
}

/// Lets time pass, and delivers all messages in order, except those of a disconnected server.
fn run(servers: &mut [Server], disconnected: Option<u64>) {
    for round in 0..400 {
        let mut messages = Vec::new();
        for server in servers.iter_mut() {
            if round % 10 == 9 {
                server.tick();
            }
            server.take_outgoing_messages(&mut messages);
        }
        for message in messages {
            let (from, to) = (message.get_sender(), message.get_receiver());
            if disconnected != Some(from) && disconnected != Some(to) {
                servers[to as usize - 1].handle_incoming(message);
            }
        }
    }
}

/// Returns the set that an application gets from the decided log.
fn keys(server: &Server) -> String {
    let mut keys = BTreeSet::new();
    for entry in server.read_decided_suffix(0).unwrap_or_default() {
        match entry {
            LogEntry::Decided(insert) => keys.extend([insert.0]),
            LogEntry::Snapshotted(snapshot) => keys.extend(snapshot.snapshot.0),
            _ => {}
        }
    }
    keys.into_iter().collect()
}

fn print_servers(title: &str, servers: &[Server]) {
    println!("{title}");
    for server in servers {
        println!(
            "  server {}: decided index {}, keys {:?}, stopped {}",
            server.get_pid(),
            server.get_decided_idx(),
            keys(server),
            server.is_reconfigured().is_some(),
        );
    }
}

/// Returns three servers that have elected server 3 and decided the key a.
fn start() -> Vec<Server> {
    let build = |pid| {
        let config = ServerConfig {
            pid,
            ..Default::default()
        };
        let server = cluster(1).build_for_server(config, MemoryStorage::default());
        server.expect("the configuration is valid")
    };
    let mut servers: Vec<Server> = (1..=3).map(build).collect();
    run(&mut servers, None);
    assert_eq!(servers[0].get_current_leader(), Some((3, true)));
    servers[2].append(Insert('a')).expect("the log is open");
    run(&mut servers, None);
    assert!(servers.iter().all(|server| keys(server) == "a"));
    servers
}

fn delta_snapshot_loses_decided_entries() {
    let mut servers = start();
    servers[2].append(Insert('b')).expect("the log is open");
    run(&mut servers, Some(1));
    servers[0].reconnected(3);
    servers[2].reconnected(1);
    run(&mut servers, None);
    print_servers("1. Server 1 missed b and caught up:", &servers);
    assert_eq!(keys(&servers[2]), "ab");
    assert_eq!(keys(&servers[0]), "b", "bug 1 no longer occurs");
}

fn election_counts_stop_sign_twice() {
    let mut servers = start();
    let proposed = servers[2].reconfigure(cluster(2), None);
    proposed.expect("the log is open");
    run(&mut servers, None);
    print_servers("2. The stop sign is decided:", &servers);
    servers[2].try_become_leader();
    run(&mut servers, None);
    print_servers("   After another election:", &servers);
    let lost = |server: &Server| server.get_decided_idx() == 3 && keys(server).is_empty();
    assert!(servers.iter().any(lost), "bug 2 no longer occurs");
}

fn main() {
    delta_snapshot_loses_decided_entries();
    election_counts_stop_sign_twice();
}
