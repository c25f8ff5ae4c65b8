"""What each tier runs. Python tests choose their tier with the markers in tests/pytest.ini."""

import enum


class Tier(enum.StrEnum):
    QUICK = "quick"
    CI = "ci"
    LONG = "long"


# The parts of each tier.
PARTS = {
    Tier.QUICK: ("faults", "integration", "simulator", "unit"),
    Tier.CI: ("interop", "integration", "lint", "simulator", "unit"),
    Tier.LONG: ("unit", "lint", "platforms", "fuzz", "races", "integration", "faults", "interop",
                "simulator", "tsan", "mutants"),
}

# The build that real processes and unit tests come from.
PRESET = {Tier.QUICK: "quick", Tier.CI: "dev", Tier.LONG: "dev"}

# A sanitized cluster needs a core, and a plain one mostly waits. So of the integration tests, CI
# sanitizes only these modules, at least one of each subject, and those that the quick tier has run.
SANITIZED_IN_CI = {f"integration/{name}" for name in (
    "test_bad_input", "test_pop", "agent/test_agent", "backup/test_backup",
    "cli/test_everyday_cli", "console/test_http", "consumers/test_ways_of_consuming",
    "dev/test_dev_faults", "failover/test_orderly_stops", "findings/test_findings_applications",
    "membership/test_record_changes", "migration/test_migrate_target",
    "nameserver/test_registration", "network/test_addresses", "packaging/test_systemd_units",
    "protocol/test_request_fields", "quotas/test_quotas", "restore/test_restore",
    "retention/test_loss_reports", "security/test_access", "settings/test_live_settings",
    "standby/test_standby", "storage/test_repair", "studio/test_admin_requests",
    "tooling/test_crashes", "topics/test_lmq",
    "transactions/test_twins", "upgrade/test_upgrade_last_release")}

# These take a third of the sanitized unit tests' time. The quick tier runs them without sanitizers.
SANITIZED_ONLY_IN_LONG = {"unit/broker/machine/released_logs", "unit/broker/core/work",
                          "sim/replica", "sim/replica_changes"}


def is_plain_in_ci(case):
    return (case.module.startswith("integration/") and case.module not in SANITIZED_IN_CI
            and not case.markers & {"quick", "exclusive"})


# Arguments of tests/sim/seeds.py. Without --first, fresh, mixed and repeat take fresh seeds.
SEEDS = {
    Tier.QUICK: {
        "sim/cluster_fixed_mixed": "mixed --first 1 --count 80",
        "sim/cluster_fixed_plain": "fresh --first 1 --count 18",
        "sim/cluster_fixed_repeats": "repeat --first 101 --count 2",
    },
    Tier.CI: {
        "sim/cluster_corpus": "corpus",
        "sim/cluster_large": "large",
        # Few mixed seeds have these scripts, or write enough for history.
        "sim/cluster_history": "history",
        "sim/cluster_unfinished": "unfinished",
        "sim/cluster_lineages": "lineages",
        "sim/cluster_names": "names",
        "sim/cluster_routes": "routes",
        "sim/cluster_correct": "correct",
        "sim/cluster_resets": "resets",
        "sim/cluster_settling": "settling",
        "sim/cluster_unlogged": "unlogged",
        "sim/cluster_stops": "stops",
    },
    Tier.LONG: {
        "sim/cluster_repeats": "repeat --count 8",
        "sim/cluster_fresh": "fresh",
        "sim/cluster_mixed": "mixed",
        "sim/cluster_routes_more": "routes --first 8 --count 70",
        "sim/cluster_resets_more": "resets --first 21 --count 200",
        "sim/cluster_settling_more": "settling --first 43 --count 420",
        "sim/cluster_unlogged_more": "unlogged --first 21 --count 200",
        "sim/cluster_stops_more": "stops --first 21 --count 200",
        "sim/cluster_unfinished_more": "unfinished --first 17 --count 60",
        # Their chaos lasts longer than that of mixed seeds.
        "sim/cluster_operations": "operations",
        "sim/cluster_mirror": "mirror",
        "sim/cluster_archive": "archive",
    },
}
ALL_SEEDS = {name: words for table in SEEDS.values() for name, words in table.items()}
FAULT_SEED = 1

# Variables that tests read, unless the user has set them: (in the long tier, otherwise).
REPETITIONS = {
    "RAFTMQ_KILLS": (20, 3),
    "RAFTMQ_ORDERLY_KILLS": (4, 2),
    "RAFTMQ_POWER_CUTS": (20, 3),
    "RAFTMQ_TRANSFERS": (20, 3),
    "RAFTMQ_DELAYED": (10000, 1000),
    "RAFTMQ_SIM_SEEDS": (5000, 80),
    "RAFTMQ_SIM_MIXED_SEEDS": (5000, 400),
}


def stages(tier, names):
    """Divides parts or tests into those that run side by side. Sanitized unit tests run apart from
    the servers: both have real timeouts, and together they starve each other."""
    if tier == Tier.LONG:
        return [[name] for name in names]
    if tier == Tier.CI and "unit" in names and len(names) > 1:
        return [["unit"], [name for name in names if name != "unit"]]
    return [names]
