// Which replica of each broker group is on which node.
import { post } from "./api.js";
import { actionButton, field } from "./dialogs.js";
import { t, term } from "./language.js";
import { badge, count, h, select, table, twoLines } from "./ui.js";

/**
 * The API keeps the health values that programs know.
 * @type {Record<string, string>}
 */
const HEALTH_TEXTS = {
  "log damaged": t`Log corrupt`,
  "no room": t`No free space`,
  "no replica answers": t`No replica responds`,
};

/** @param {string} health */
export const healthText = (health) => HEALTH_TEXTS[health] ?? term(health);

/** @param {BrokerGroup} group */
const leaderOf = (group) => group.replicas.find((replica) => replica.address === group.leader);

/** @param {BrokerGroup} group */
function membersOf(group) {
  const source = leaderOf(group) ?? group.replicas.find((replica) => replica.status);
  return source?.status?.members.filter((member) => member.membership !== "none") ?? [];
}

/** @param {BrokerGroup[]} groups */
export const nodesOf = (groups) =>
  [...new Set(groups.flatMap(membersOf).map((member) => member.id))].sort((a, b) => a - b);

/** @param {BrokerGroup} group @param {number} node */
export const replicaOn = (group, node) => group.replicas.find((replica) => replica.memberId === node);

/** @param {BrokerGroup} group @param {number} node */
function replicaCell(group, node) {
  const member = membersOf(group).find(({ id }) => id === node);
  const replica = replicaOn(group, node);
  if (!member) return "–";
  if (!replica) return twoLines(badge(t`Unreachable`, "bad"), member.clientAddr);
  const role = member.membership === "standby" ? "standby" : replica.role ?? "";
  return twoLines(
    h("div", "row", badge(term(role), replica === leaderOf(group) ? "accent" : ""),
      replica.health !== "ok" && badge(healthText(replica.health), "warn")),
    replica.address + (replica.health === "behind" ? ` · ${t`${count(replica.lag)} entries`}` : ""));
}

/** @param {BrokerGroup} group */
function transferButton(group) {
  const leader = leaderOf(group);
  const targets = membersOf(group).filter(({ id, membership }) =>
    membership === "voter" && id !== leader?.memberId && replicaOn(group, id));
  return leader && targets.length > 0 && actionButton(t`Transfer`, {
    title: t`Transfer leadership of ${group.group}`,
    effect: t`Requests wait briefly and go to the new leader. Unless leaderBalanceDelayMs is 0,
      leadership soon returns to the preferred node; drain that node to keep it away.`,
    fields: () => [field(t`New leader`,
      select("member", t`New leader`, targets.map(({ id }) => [String(id), t`Node ${id}`])))],
    run: ({ member }) => post("leader/transfer", { broker: group.group, member })
      .then(() => t`Leadership of ${group.group} moved to node ${member}.`),
  });
}

/** @param {BrokerGroup[]} groups */
export function replicaTable(groups) {
  return table(groups, [
    [t`Broker group`, (group) => twoLines(h("strong", {}, group.group), t`Term ${count(group.term)}`)],
    [t`Health`, (group) => group.healthy ? badge(t`Healthy`, "good")
      : badge(healthText(group.health), group.leader ? "warn" : "bad")],
    ...nodesOf(groups).map(/** @returns {Column<BrokerGroup>} */
      (node) => [t`Node ${node}`, (group) => replicaCell(group, node)]),
    ["", transferButton, "number"],
  ]);
}
