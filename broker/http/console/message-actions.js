// Downloading a message, and resending it to one consumer group.
import { explain, get, post } from "./api.js";
import { actionButton, field, given, suggest } from "./dialogs.js";
import { t } from "./language.js";
import { viewer } from "./rights.js";
import { banner, button, facts, fill, h, select } from "./ui.js";

const REVOKE_MS = 60000; // The browser reads the address after the click.

/** @param {string} name @param {BlobPart} content */
export function saveFile(name, content) {
  // Not a type that the browser would render.
  const address = URL.createObjectURL(new Blob([content], { type: "application/octet-stream" }));
  h("a", { href: address, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(address), REVOKE_MS);
}

/** @param {Message} message */
const bytesOf = ({ body, bodyHex = "" }) => body ?? Uint8Array.from({ length: bodyHex.length / 2 },
  (_, i) => parseInt(bodyHex.slice(2 * i, 2 * i + 2), 16));

/** @param {Message} shown @param {string} place */
async function complete(shown, place) {
  if (!shown.bodyTruncated) return shown;
  const found = await get("message/download", { topic: shown.topic, message: place });
  // A message that still waits has no place yet, and another one may have that offset.
  if (found.storeTime !== shown.storeTime || found.id !== shown.id) throw new Error(t`This message is not in its queue.`);
  return found;
}

/** @param {Message} message @param {string} place */
function resendButton({ topic }, place) {
  /** @param {Record<string, string>} values @param {Params} more */
  const resend = (values, more = {}) => post("message/resend", { topic, message: place, ...given(values), ...more });
  return actionButton(t`Resend`, {
    title: t`Resend ${place}`,
    effect: t`One consumer group gets a copy through its retry topic. Other groups get nothing.`,
    fields() {
      const groups = suggest(t`Consumer group`, "group", []);
      get("topic/describe", { topic }).then(({ items }) => {
        const names = new Set(items.flatMap(({ consumers = {} }) => Object.keys(consumers)));
        groups.querySelector("datalist")?.append(...[...names].map((value) => h("option", { value })));
      }, () => {});
      const label = t`If it was resent before`;
      return [groups, field(label, select("again", label, [["", t`Send nothing`], ["true", t`Send another copy`]]))];
    },
    preview: (values) => resend(values, { "dry-run": true })
      .then(() => facts([[t`Topic`, topic], [t`Message`, place], [t`Consumer group`, values.group]])),
    run: (values) => resend(values).then(() => t`The message was resent to ${values.group}.`),
  });
}

/** @param {Message} message @param {string} place @param {boolean} queued Consumers can get it. */
export function messageActions(message, place, queued) {
  const problem = h("div", { hidden: true });
  const name = `${message.topic}-${place}`.replace(/[^\w-]/g, "_");
  /** @param {string} ending @param {(whole: Message) => BlobPart} content */
  const download = (ending, content) => () => complete(message, place).then((whole) => {
    problem.hidden = true;
    saveFile(name + ending, content(whole));
  }, (error) => {
    fill(problem, banner(explain(error), "bad"));
    problem.hidden = false;
  });
  return h("div", "stack tight", h("div", "row",
    button(t`Download body`, download(message.body === undefined ? ".bin" : ".txt", bytesOf)),
    button(t`Download as JSON`, download(".json", (whole) => JSON.stringify(whole, undefined, 2))),
    queued && viewer.pulls && !/^%(RETRY|DLQ)%/.test(message.topic) && resendButton(message, place)), problem);
}
