// What a user without rights on the cluster is offered. The broker decides; this only hides.
import { get, session } from "./api.js";

/**
 * `sections` is set for such a user. Reading a queue `pulls` as the tools' consumer group.
 * @type {{user: string, sections?: string[], pulls: boolean}}
 */
export const viewer = { user: "", pulls: true };

/** @param {string[] | undefined} rights Undefined: not limited. @param {string[]} actions */
export const may = (rights, ...actions) => !rights || actions.some((action) => rights.includes(action));

/** @param {string} resource */
export const rightsOn = async (resource) => viewer.sections && (await get("user/rights", { resource })).rights;

async function limits() {
  if (may((await get("user/rights", { resource: "Cluster:*" })).rights, "Get", "Update")) return {};
  const [{ items }, tools] =
    await Promise.all([get("topic/list"), get("user/rights", { resource: "Group:TOOLS_CONSUMER" })]);
  const searches = items.some(({ rights }) => may(rights, "Get", "Sub"));
  return { sections: ["topics", "groups", ...searches ? ["messages"] : []], pulls: may(tools.rights, "Sub") };
}

/** Once per login and page load. While brokers cannot tell, everything is offered. */
export async function loadViewer() {
  const { user } = session;
  if (viewer.user === user) return;
  const found = user ? await limits().catch(() => ({ user: "" })) : {};
  Object.assign(viewer, { user, sections: undefined, pulls: true }, found);
}
