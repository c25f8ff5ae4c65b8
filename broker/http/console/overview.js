// The whole cluster: health, traffic, replicas and elections.
import { explain, get, post } from "./api.js";
import { lineChart } from "./charts.js";
import { actionButton, field } from "./dialogs.js";
import { points, record } from "./history.js";
import {
  badge, banner, capitalize, card, count, empty, h, heading, href, plural, select, stats, sum, table,
  time, twoLines, update,
} from "./ui.js";

const POLL_MS = 2000;
const ELECTIONS_SHOWN = 10;

/**
 * Replicas may give different reasons for one election. Later entries are better informed.
 * @type {Record<string, [Tone, string, string]>}
 */
const REASONS = {
  startup: ["", "Startup", "First election since the node started"],
  timeout: ["bad", "Failover", "The leader stopped responding or lost its majority"],
  disconnected: ["bad", "Failover", "The connection to the leader was lost"],
  handover: ["", "Planned", "The leader handed over"],
  shutdown: ["", "Planned", "The leader handed over and went offline"],
  drain: ["", "Planned", "The leader's node was drained"],
  rebalance: ["", "Planned", "Leadership returned to the preferred node"],
  operator: ["", "Planned", "An operator requested the transfer"],
  recovery: ["warn", "Fault", "The leader had to repair its data or catch up"],
  diskFull: ["warn", "Fault", "The leader's disk was full"],
  diskSlow: ["warn", "Fault", "The leader's disk was much slower than the others"],
  diskHangs: ["warn", "Fault", "The leader's disk stopped responding"],
};

/**
 * The API keeps the health values that programs know.
 * @type {Record<string, string>}
 */
const HEALTH_TEXTS = {
  "log damaged": "log corrupt",
  "no room": "no free space",
  "no replica answers": "no replica responds",
};

/** @param {string} health */
const healthText = (health) => capitalize(HEALTH_TEXTS[health] ?? health);

/** @param {BrokerGroup} group */
const leaderOf = (group) => group.replicas.find((replica) => replica.address === group.leader);

/** @param {BrokerGroup} group */
function membersOf(group) {
  const source = leaderOf(group) ?? group.replicas.find((replica) => replica.status);
  return source?.status?.members.filter((member) => member.membership !== "none") ?? [];
}

/** @param {BrokerGroup[]} groups */
const nodesOf = (groups) =>
  [...new Set(groups.flatMap(membersOf).map((member) => member.id))].sort((a, b) => a - b);

/** @param {BrokerGroup} group @param {number} node */
const replicaOn = (group, node) => group.replicas.find((replica) => replica.memberId === node);

/** @param {BrokerGroup} group @param {number} node */
function replicaCell(group, node) {
  const member = membersOf(group).find(({ id }) => id === node);
  const replica = replicaOn(group, node);
  if (!member) return "–";
  if (!replica) return twoLines(badge("Unreachable", "bad"), member.clientAddr);
  const role = member.membership === "standby" ? "standby" : replica.role ?? "";
  return twoLines(
    h("div", "row", badge(capitalize(role), replica === leaderOf(group) ? "accent" : ""),
      replica.health !== "ok" && badge(healthText(replica.health), "warn")),
    replica.address + (replica.health === "behind" ? ` · ${count(replica.lag)} entries` : ""));
}

/** @param {BrokerGroup[]} groups @param {number} node */
function nodeTitle(groups, node) {
  const replicas = groups.flatMap((group) => replicaOn(group, node) ?? []);
  const undo = replicas.some((replica) => replica.status?.drained);
  const verb = undo ? "Resume" : "Drain";
  return h("div", "row", h("strong", {}, `Node ${node}`), undo && badge("Drained", "warn"),
    replicas.length > 0 && actionButton(verb, {
      title: `${verb} node ${node}`,
      effect: undo ? "The node may lead broker groups again."
        : "All leadership moves to other nodes until you resume or restart this one. "
          + "Give clients 30 seconds to follow before you stop it.",
      run: () => post("node/drain", { node, undo })
        .then(() => `Node ${node} ${undo ? "may lead again" : "is draining"}.`),
    }));
}

/** @param {BrokerGroup} group */
function transferButton(group) {
  const leader = leaderOf(group);
  const targets = membersOf(group).filter(({ id, membership }) =>
    membership === "voter" && id !== leader?.memberId && replicaOn(group, id));
  return leader && targets.length > 0 && actionButton("Transfer", {
    title: `Transfer leadership of ${group.group}`,
    effect: "Requests wait briefly and go to the new leader. Unless leaderBalanceDelayMs is 0, "
      + "leadership soon returns to the preferred node; drain that node to keep it away.",
    fields: () => [field("New leader",
      select("member", "New leader", targets.map(({ id }) => [String(id), `Node ${id}`])))],
    run: ({ member }) => post("leader/transfer", { broker: group.group, member })
      .then(() => `Leadership of ${group.group} moved to node ${member}.`),
  });
}

/** @param {BrokerGroup[]} groups */
function replicaTable(groups) {
  return table(groups, [
    ["Broker group", (group) => twoLines(h("strong", {}, group.group), `Term ${count(group.term)}`)],
    ["Health", (group) => group.healthy ? badge("Healthy", "good")
      : badge(healthText(group.health), group.leader ? "warn" : "bad")],
    ...nodesOf(groups).map(/** @returns {Column<BrokerGroup>} */
      (node) => [nodeTitle(groups, node), (group) => replicaCell(group, node)]),
    ["", transferButton, "number"],
  ]);
}

/** @param {BrokerGroup} group */
function electionsOf(group) {
  const order = Object.keys(REASONS);
  const reports = group.replicas.flatMap((replica) => replica.status?.elections ?? [])
    .sort((a, b) => order.indexOf(a.reason) - order.indexOf(b.reason));
  const best = new Map(reports.map((report) => [report.term, { ...report, group: group.group }]));
  return [...best.values()];
}

/** @param {BrokerGroup[]} groups */
function electionTable(groups) {
  const elections = groups.flatMap(electionsOf).sort((a, b) => b.electedTime - a.electedTime);
  return table(elections.slice(0, ELECTIONS_SHOWN), [
    ["Time", (election) => time(election.electedTime)],
    ["Broker group", (election) => election.group],
    ["Leader", ({ previousLeaderId: from, leaderId: to }) =>
      h("span", "nowrap", `${from ? `Node ${from} → ` : ""}Node ${to}`)],
    ["Reason", ({ reason }) => {
      const [tone, kind, text] = REASONS[reason] ?? ["", "Other", reason];
      return h("div", "row", badge(kind, tone), text);
    }],
    ["Term", (election) => count(election.term), "number"],
  ], empty("No recent elections", "No running node has seen a change of leader."));
}

/** @param {number | undefined} value */
const rate = (value) => value === undefined ? "–" : `${count(value)}/s`;

/** @param {BrokerGroup[]} groups */
function summary(groups) {
  const unhealthy = groups.filter((group) => !group.healthy).length;
  const leaderless = groups.filter((group) => !group.leader).length;
  const size = `${plural(nodesOf(groups).length, "node")} · ${plural(groups.length, "broker group")}`;
  const latest = points.at(-1);
  /** @param {"pending" | "expired"} state */
  const transactions = (state) => h("a", { href: href("transactions", "", { state }) },
    count(leaderless ? undefined : sum(groups.map((group) => group[state] ?? 0))));
  return [
    heading("Overview", size,
      leaderless ? badge(`${plural(leaderless, "broker group")} without a leader`, "bad")
        : unhealthy ? badge(`${plural(unhealthy, "broker group")} degraded`, "warn")
          : badge("All broker groups healthy", "good")),
    stats([
      ["Messages in", rate(latest?.stored)],
      ["Messages out", rate(latest?.delivered)],
      ["Commit latency, p99", latest?.p99 === undefined ? "–" : `${latest.p99.toFixed(1)} ms`],
      ["Pending transactions", transactions("pending")],
      ["Expired transactions", transactions("expired")],
    ]),
  ];
}

/** @type {View} */
export async function overview({ signal }) {
  const first = await get("cluster/status");
  signal.throwIfAborted();
  const charts = [
    lineChart("Throughput (messages per second)", [["In", "stored"], ["Out", "delivered"]], signal),
    lineChart("Commit latency (ms)", [["Median", "p50"], ["p99", "p99"]], signal),
  ];
  const problem = Object.assign(banner("", "bad"), { hidden: true });
  const [top, bottom] = [h("div", "stack"), h("div", "stack")];
  const root = h("div", "stack", problem, top,
    h("div", "columns", ...charts.map((chart) => chart.element)), bottom);
  let shown = "";

  /** @param {Page<BrokerGroup>} status */
  function show({ items: groups }) {
    if (signal.aborted) return;
    record(groups);
    update(top, ...summary(groups));
    for (const chart of charts) chart.draw();
    // Rebuilding unchanged tables would drop a text selection or a click in progress.
    const tables = [card("Replicas", replicaTable(groups)), card("Recent elections", electionTable(groups))];
    const text = tables.map((element) => element.textContent).join();
    if (text !== shown) update(bottom, ...tables);
    shown = text;
  }

  async function poll() {
    if (signal.aborted) return;
    if (!document.hidden) {
      const error = await get("cluster/status").then(show, explain);
      problem.textContent = `The figures below are out of date.\n${error}`;
      problem.hidden = !error;
      root.classList.toggle("stale", Boolean(error));
    }
    setTimeout(poll, POLL_MS);
  }

  show(first);
  setTimeout(poll, POLL_MS / 2);
  return [root];
}
