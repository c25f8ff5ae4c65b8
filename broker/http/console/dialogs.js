// Dialogs, confirmations and notices.
import { explain, session } from "./api.js";
import { actionCaveat } from "./caveats.js";
import { t } from "./language.js";
import { banner, button, fill, h, refresh, valuesOf } from "./ui.js";

/** @param {string} text */
function toast(text) {
  const note = h("p", {}, text);
  document.getElementById("toasts")?.append(note);
  setTimeout(() => note.remove(), 6000);
}

/** @param {string} title @param {Child} content @param {string} className */
export function openDialog(title, content, className = "") {
  const dialog = h("dialog", { className, ariaLabel: title }, content);
  dialog.onclose = () => dialog.remove();
  document.body.append(dialog);
  dialog.showModal();
  return dialog;
}

/** @param {string} label @param {HTMLElement} control */
export const field = (label, control) => h("label", {}, label, control);

/** A required text with suggestions. @param {string} label @param {string} name @param {string[]} values */
export function suggest(label, name, values, placeholder = "") {
  const list = h("datalist", { id: `${name}-values` }, ...values.map((value) => h("option", { value })));
  const input = h("input", { name, placeholder, required: true, autocomplete: "off", ariaLabel: label });
  input.setAttribute("list", list.id);
  return h("label", {}, label, input, list);
}

/** The fields that are not empty. @param {Record<string, string>} values */
export const given = (values) => Object.fromEntries(Object.entries(values).filter(([, value]) => value));

/**
 * A form that cannot be submitted twice at once and shows its own errors.
 * @param {Child[]} content @param {string} verb
 * @param {(values: Record<string, string>) => Promise<unknown>} run
 * @param {Child} [cancel]
 */
export function form(content, verb, run, cancel) {
  const problem = h("div", { hidden: true });
  const submit = h("button", "primary", verb);
  const element = h("form", "stack", ...content, problem, h("footer", "row", cancel, submit));
  element.onsubmit = async (event) => {
    event.preventDefault();
    submit.disabled = true;
    problem.hidden = true;
    try {
      await run(valuesOf(element));
    } catch (error) {
      fill(problem, banner(explain(error), "bad"));
      problem.hidden = false;
      if (!element.isConnected) toast(explain(error));
    }
    submit.disabled = false;
  };
  return element;
}

/**
 * @typedef {object} Action
 * @property {string} title
 * @property {string} effect
 * @property {() => Child[]} [fields]
 * @property {(values: Record<string, string>) => Promise<Child>} [preview] Shows the dry run.
 * @property {(values: Record<string, string>) => Promise<string>} run Returns what to announce.
 * @property {string} [style]
 */

/**
 * With a preview, the action runs only for values whose dry run is on the screen. Until then, the
 * form's button makes the dry run.
 * @param {string} verb @param {Action} action
 */
function ask(verb, { title, effect, fields, preview, run }) {
  const result = h("section", { className: "preview", ariaLabel: t`Dry run`, hidden: true });
  let previewed = "";
  /** @param {string} values */
  function note(values) {
    previewed = values;
    result.hidden = !values;
    submit.textContent = preview && !values ? t`Preview` : verb;
  }
  const content = [h("h2", {}, title), h("p", "muted", effect), ...fields?.() ?? [], result];
  const element = form(content, verb, async (values) => {
    const asked = JSON.stringify(values);
    if (preview && asked !== previewed) {
      const plan = await preview(values);
      fill(result, h("h3", {}, t`Dry run`), actionCaveat(), plan);
      note(asked === JSON.stringify(valuesOf(element)) ? asked : "");
      return;
    }
    toast(await run(values).catch((error) => {
      note("");
      throw error;
    }));
    dialog.close();
    refresh();
  }, button(t`Cancel`, () => dialog.close()));
  const submit = /** @type {HTMLElement} */ (element.querySelector("footer .primary"));
  const dialog = openDialog(title, element, preview ? "medium" : "");
  element.oninput = () => note("");
  note("");
  if (preview && element.checkValidity()) element.requestSubmit();
}

/** A button that changes the cluster after a confirmation. @param {string} verb @param {Action} action */
export const actionButton = (verb, action) => button(verb, () => ask(verb, action),
  { className: action.style ?? "", ariaLabel: action.title, disabled: session.restricted });
