/* One seed from begin to end: chaos, heal, drain, check. */
#ifndef TESTS_SIM_CLUSTER_SIM_RUN_H
#define TESTS_SIM_CLUSTER_SIM_RUN_H

#include "tests/sim/cluster/sim_backup.h"
#include "tests/sim/cluster/sim_clients.h"
#include "tests/sim/cluster/sim_excuses.h"
#include "tests/sim/cluster/sim_features.h"
#include "tests/sim/cluster/sim_ledger.h"
#include "tests/sim/cluster/sim_lineages.h"
#include "tests/sim/cluster/sim_lmq.h"
#include "tests/sim/cluster/sim_mirror.h"
#include "tests/sim/cluster/sim_names.h"
#include "tests/sim/cluster/sim_nodes.h"
#include "tests/sim/cluster/sim_record.h"
#include "tests/sim/cluster/sim_tenants.h"
#include "tests/sim/cluster/sim_unlogged.h"
#include "tests/sim/os/sim_objects.h"

struct sim_run_options {
    uint64_t seed;
    uint64_t chaos_ms; /* 0: as the seed has it. */
    uint32_t features; /* sim_features.h */
    bool mixed;        /* The seed draws more of them. */
    uint64_t nodes;    /* Of a cluster with operations; 0: as the seed has it. */
    bool trace;
};

/* Work that was done in a run with another feature. A sum over mixed seeds would not show it. */
struct sim_combination_counts {
    uint64_t scaling_pops; /* Acknowledged. */
    uint64_t scaling_in_order;
    uint64_t scaling_full_disks;
    uint64_t secured_imports;
    uint64_t secured_found; /* At the end of a history of lineages. */
    uint64_t secured_deletions;
};

struct sim_result {
    uint64_t trace_hash;
    uint64_t simulated_us;
    uint64_t events;
    uint64_t processes; /* Started. */
    uint64_t added;     /* To groups, as */
    uint64_t promoted;  /* leaders said. */
    uint64_t removed;
    uint64_t copies; /* Replicas that got one. */
    uint64_t stores_set_aside;
    uint64_t frames_repaired;
    uint64_t stores_fetched; /* Without the log. */
    uint64_t routes_judged;
    uint64_t route_episodes;
    uint64_t settling_elections;
    uint64_t stale_commits;
    uint64_t commits_during_stops;
    struct sim_unlogged_counts unlogged;
    uint64_t laggards;     /* Replicas that declined leadership because of what is to be applied. */
    uint64_t readers_sent; /* To followers, and */
    uint64_t readers_kept; /* by them. */
    uint64_t heartbeat_notes;
    uint64_t faults[SIM_FAULTS];
    uint64_t faults_total;
    struct sim_deaths deaths;
    struct ledger_counts ledger;
    struct sim_client_counts clients;
    struct sim_record_counts record;
    struct sim_tenant_counts tenants;
    struct sim_mirror_counts mirror;
    struct sim_lineage_counts lineages;
    struct sim_name_counts names;
    struct sim_object_counts objects;
    struct sim_backup_counts backups;
    struct sim_lmq_counts lmqs;
    struct sim_excused excused;
    struct sim_combination_counts combined;
    uint64_t features[SIM_FEATURES]; /* 1 for each that the run had. */
    uint64_t upgrades;               /* Groups that rose above a held-back level. */
    uint64_t diagnoses;              /* See sim_correct.h. */
    uint64_t users_changed;
    uint64_t in_order; /* Messages consumed in order. */
};

/* Ends the program if a promise is broken. */
void sim_run(const struct sim_run_options *options, struct sim_result *result);

#endif
