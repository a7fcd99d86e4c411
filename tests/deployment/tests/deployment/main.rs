//! Tests of the path from a model to a running cluster.

mod backups;
mod clients;
mod clock;
mod cluster_file;
mod constants;
#[path = "../../../damage/mod.rs"]
mod damage;
mod damaged_files;
mod diff;
mod durable_replication;
mod dynamic_records;
mod effects;
mod exits;
mod failover_traces;
mod frames;
mod heartbeats;
mod initial_values;
mod language;
mod lease_settings;
mod links;
mod losses;
mod lost_data;
mod lost_disks;
mod macro_arguments;
mod message_sets;
#[cfg(unix)]
mod monitoring;
mod network;
mod opaque;
mod opaque_compiler;
mod opaque_renaming;
mod opaque_values;
mod open_sets;
mod operator;
mod orphans;
mod payloads;
#[cfg(unix)]
mod program;
mod progress;
mod queries;
mod ready_sets;
mod relays;
mod replicas;
mod replication;
mod restart_order;
mod selective_receive;
mod shards;
mod shared_code;
mod simulation;
mod standard_models;
mod standard_refinement;
mod standard_resources;
mod unread;
mod upgrades;
mod warnings;
mod wiring;
