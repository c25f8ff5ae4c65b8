// Creating a user. The browser makes the secret and shows it once; no endpoint returns it.
import { ApiError, explain, post } from "./api.js";
import { actionButton, field, openDialog } from "./dialogs.js";
import { t } from "./language.js";
import { saveFile } from "./message-actions.js";
import { banner, button, facts, h, select } from "./ui.js";

const SECRET_BYTES = 32;

const newSecret = () =>
  [...crypto.getRandomValues(new Uint8Array(SECRET_BYTES))].map((byte) => byte.toString(16).padStart(2, "0")).join("");

/** Resolves when the dialog is closed. @param {string} user @param {string} secret @param {string} problem */
function showSecret(user, secret, problem) {
  const title = t`Credentials of ${user}`;
  const dialog = openDialog(title, h("div", "stack", h("h2", {}, title),
    problem && banner(`${t`The user may exist in only some broker groups.`}\n${problem}`, "bad"),
    banner(t`Save the secret key now. The console cannot show it again.`, "warn"),
    facts([["accessKey", h("code", {}, user)], ["secretKey", h("code", "secret", secret)]]),
    h("footer", "row",
      button(t`Download credentials`, () => saveFile(`${user}.credentials`, `accessKey=${user}\nsecretKey=${secret}\n`)),
      button(t`Close`, () => dialog.close(), { className: "primary" }))), "wide");
  return new Promise((resolve) => dialog.addEventListener("close", resolve));
}

export function createUserButton() {
  const secret = newSecret(); // The same for each attempt, so that repeating one is safe.
  return actionButton(t`Create user`, {
    title: t`Create user`,
    effect: t`The user gets a random secret key, which is shown once.`,
    fields: () => [
      field(t`Name`, h("input", { name: "user", required: true, autocomplete: "off" })),
      field(t`Type`, select("type", t`Type`, [["normal", t`Normal: only granted rights`], ["super", t`Super: all rights`]])),
    ],
    async run({ user, type }) {
      try {
        await post("user/create", { user, secret, type });
      } catch (error) {
        if (error instanceof ApiError && [0, 503].includes(error.status)) await showSecret(user, secret, explain(error));
        throw error;
      }
      await showSecret(user, secret, "");
      return t`${user} was created.`;
    },
  });
}
