// Transactions, why they wait, and resolving them.
import { get, post } from "./api.js";
import { actionButton, field } from "./dialogs.js";
import { bodyView, excerpt } from "./messages.js";
import {
  back, badge, banner, button, capitalize, card, count, empty, facts, h, heading, href, link, pageOf,
  pager, plural, refresh, search, select, table, tabs, time, toolbar, twoLines,
} from "./ui.js";

const PER_BROKER = 500;

/** @type {Record<string, string>} */
const STATES = {
  pending: "Pending", expired: "Expired", contradicted: "Contradicted", committed: "Committed", rolledback: "Rolled back",
};

/** @type {Record<string, Tone>} */
const TONES = { pending: "warn", expired: "bad", committed: "good", rolledback: "accent" };

/** @param {string} state */
const isOpen = (state) => state === "pending" || state === "expired";

/** Without the hint at CLI commands that follows a semicolon. @param {Transaction} txn */
const why = (txn) => capitalize(
  txn.state === "expired" || txn.contradiction ? txn.why.replace(/;[^;]*\btxn (commit|rollback|resend|dismiss).*/, "") : txn.why);

/**
 * Decides what its dry run has listed: if the filter matches others by then, nothing is decided.
 * @param {Params} filter
 */
function resolveButton(filter) {
  const selection = { ...filter, max: PER_BROKER };
  /** @param {string} action @returns {Promise<Transaction[]>} */
  const dryRun = (action) => post("txn/resolve", { ...selection, action, "dry-run": true }).then(({ items }) => items);
  /** @type {Transaction[]} */
  let listed = [];
  return actionButton("Resolve all", {
    title: "Resolve all that match",
    effect: "Confirm first what became of the producers' local transactions. A commit or rollback cannot be undone.",
    fields: () => [field("Decision", select("action", "Decision",
      [["recheck", "Ask the producers again"], ["commit", "Commit and deliver"], ["rollback", "Roll back and discard"]]))],
    async preview({ action }) {
      listed = await dryRun(action);
      return h("div", {}, h("p", {}, `${plural(listed.length, "transaction")} will be affected.`), table(listed, [
        ["Transaction", (txn) => txn.id], ["Topic", (txn) => excerpt(txn.topic)],
        ["Keys", (txn) => excerpt(txn.keys)], ["Age", (txn) => txn.age, "number"],
      ]));
    },
    async run({ action }) {
      const seen = new Set(listed.map(({ id }) => id));
      const before = Math.max(...listed.map(({ storedTime }) => storedTime)) + 1;
      const others = (await dryRun(action)).some(({ id, storedTime }) => storedTime < before && !seen.has(id));
      if (others || seen.size === 0) throw new Error("The matching transactions have changed. Preview them again.");
      const { total } = await post("txn/resolve", { ...selection, action, before, yes: true });
      return `${plural(total ?? 0, "transaction")}: ${{ commit: "committed", rollback: "rolled back" }[action] ?? "checked again"}.`;
    },
  });
}

/** @type {View} */
export async function transactions(route) {
  const { state = "pending", producers, topic, key } = route.query;
  const filter = { state, "producer-group": producers, topic, key };
  const { items, notice } = await get("txn/list", { ...filter, max: PER_BROKER });
  const capped = items.some((txn, i) => txn.broker === items[i + PER_BROKER - 1]?.broker);
  items.sort((a, b) => a.storedTime - b.storedTime);
  return [
    heading("Transactions", "Half messages and what they wait for, oldest first.", h("div", "row",
      button("Refresh", refresh), isOpen(state) && items.length > 0 && resolveButton(filter))),
    notice && banner(`Incomplete: ${notice}`, "warn"),
    tabs(STATES, state, (to) => href("transactions", "", { state: to, producers, topic, key })),
    card("", toolbar({ state }, search(route, "key", "Key or id"), search(route, "topic", "Topic"),
      search(route, "producers", "Producer group")),
      table(pageOf(route, items), [
        ["Transaction", (txn) => h("span", "nowrap", link("transactions", txn.id))],
        ["Keys", (txn) => excerpt(txn.keys)],
        ["Topic and producers", (txn) => twoLines(excerpt(txn.topic), excerpt(txn.producerGroup))],
        [isOpen(state) ? "Why it waits" : "Outcome", why],
        ["Checks", (txn) => count(txn.attempts), "number"],
        ["Age", (txn) => txn.age, "number"],
      ], empty(`No ${STATES[state].toLowerCase()} transactions`,
        producers || topic || key ? "Keys and names must match exactly."
          : isOpen(state) || state === "contradicted" ? "Nothing here needs your attention."
            : "Outcomes are remembered for up to 30 minutes.")),
      pager(route, items.length, capped ? `only the oldest ${PER_BROKER} per broker group` : "")),
  ];
}

/** @param {Transaction} txn */
function timeline(txn) {
  /** @param {string} title @param {Child} detail */
  const step = (title, detail, style = "") => h("li", style, twoLines(title, detail));
  return h("ol", "timeline",
    step("Half message stored", time(txn.storedTime)),
    txn.lastCheckTime > 0 && step(`Producer last checked (${txn.attempts} so far)`, time(txn.lastCheckTime)),
    txn.state === "pending" && !txn.claiming && step("Next check", txn.next === "due" ? "Due now" : `In ${txn.next}`, "open"),
    txn.state === "expired" && !txn.claiming && step("Expired", "The broker has stopped checking"),
    txn.claiming && step("Committed", "The decision is durable"),
    txn.claiming ? step("Not visible yet", txn.state === "expired" ? "Waits for an operator" : "Waits to rule out a duplicate", "open")
      : isOpen(txn.state) ? step("Commit or rollback", "Undecided", "open")
        : step(STATES[txn.state], time(txn.decidedTime)),
    txn.visibleOffset >= 0 && step("Visible to consumers", h("a", {
      href: href("topics", txn.topic, { queue: `${txn.broker}:${txn.queueId}`, offset: txn.visibleOffset }),
    }, `Offset ${txn.visibleOffset}`)),
    txn.contradictedTime !== undefined && step("Contradicted", time(txn.contradictedTime)));
}

/** @param {Transaction} txn */
function messageCard({ message, messageError }) {
  if (!message) return card("Message", h("p", "padded muted", capitalize(messageError ?? "not shown")));
  return card("Message", h("div", "padded stack",
    bodyView(message),
    h("h3", {}, "Properties"),
    facts(Object.entries(message.properties).map(([name, value]) => [name, h("code", {}, value)]))));
}

/** Only those that the broker would accept. @param {Transaction} txn */
function actions({ id, topic, state, claiming, queueMissing }) {
  /** @param {boolean} force */
  const commit = (force) => post("txn/commit", { id, force: String(force) }).then((outcome) =>
    outcome.claiming || outcome.duplicate ? `${capitalize(outcome.why ?? "")}.` : "The transaction was committed.");
  return [
    !claiming && actionButton("Recheck", {
      title: `Recheck ${id}`,
      effect: "The broker asks the producer group for the outcome again, with a fresh check count.",
      run: () => post("txn/recheck", { id }).then(() => "The checks were restarted."),
    }),
    (!claiming || state === "expired") && actionButton("Roll back", {
      title: `Roll back ${id}`, style: "danger",
      effect: `The message is discarded. Confirm first that ${claiming
        ? "consumers have a copy or do not need it: the transaction was committed"
        : "the producer's local transaction failed"}. This cannot be undone.`,
      run: () => post("txn/rollback", { id }).then(() => "The transaction was rolled back."),
    }),
    !queueMissing && (claiming ? actionButton("Force commit", {
      title: `Force commit ${id}`, style: "danger",
      effect: `The message is delivered to consumers of ${topic} without asking the other broker `
        + "groups. If one of them delivers a copy, consumers get it twice. This cannot be undone.",
      run: () => commit(true),
    }) : actionButton("Commit", {
      title: `Commit ${id}`, style: "primary",
      effect: `The message is delivered to consumers of ${topic}, unless another broker group delivers `
        + "a copy. Confirm first that the producer's local transaction succeeded. This cannot be undone.",
      run: () => commit(false),
    })),
  ];
}

/** @param {Transaction} txn */
function remedies({ id, topic, contradiction }) {
  const force = contradiction === "unproven";
  return [
    actionButton("Dismiss", {
      title: `Dismiss ${id}`, style: "danger",
      effect: "The outcome stands, and the transaction leaves the list. It can no longer be sent anew.",
      run: () => post("txn/dismiss", { id }).then(() => "The contradiction was dismissed."),
    }),
    contradiction !== "delivered" && actionButton("Send anew", {
      title: `Send anew: ${id}`, style: force ? "danger" : "primary",
      effect: `The message is delivered to consumers of ${topic}${force
        ? ". Confirm first that it was committed and that they never got it"
        : ", unless another broker group delivers a copy"}. This cannot be undone.`,
      run: () => post("txn/resend", { id, force: String(force) }).then((outcome) =>
        outcome.claiming || outcome.duplicate ? `${capitalize(outcome.why ?? "")}.` : "The message was sent anew."),
    }),
  ];
}

/** @type {View} */
export async function transaction({ name }) {
  const txn = await get("txn/show", { id: name });
  return [
    heading(txn.id, back("transactions", "Transactions"), h("div", "row",
      ...isOpen(txn.state) ? actions(txn) : [], ...txn.contradictionOpen ? remedies(txn) : [])),
    banner(why(txn), txn.contradictionOpen ? "bad" : TONES[txn.state]),
    h("div", "columns", messageCard(txn), h("div", "stack",
      card("Details", h("div", "padded", facts([
        ["State", badge(STATES[txn.state], TONES[txn.state])],
        ["Transaction id", h("code", {}, txn.transactionId || "–")],
        ["Topic", link("topics", txn.topic)],
        ["Queue", `${txn.broker}:${txn.queueId}`],
        ["Producer group", txn.producerGroup],
        ["Age", txn.age],
      ]))),
      card("Timeline", timeline(txn)))),
  ];
}
