// A topic's messages in and out over the last minute, hour and day.
import { explain, get } from "./api.js";
import { lineChart } from "./charts.js";
import { t } from "./language.js";
import { banner, every, h, perSecond, stats, update } from "./ui.js";

const POLL_MS = 10000; // Brokers sample no more often.
const SPANS = { minute: t`Last minute`, hour: t`Last hour`, day: t`Last day` };

/** A step's rate holds from its beginning. @param {TopicRates} rates @param {string} span */
function pointsOf({ steps }, span) {
  const own = steps.filter((step) => step.span === span);
  const points = own.map(({ endTime, rate, consumeRate }) => ({ time: endTime, stored: rate, delivered: consumeRate }));
  return own.length > 0 ? [{ ...points[0], time: own[0].endTime - own[0].stepMs }, ...points] : [];
}

/** @param {Route} route */
export async function trends({ name: topic, signal }) {
  let rates = await get("topic/rates", { topic });
  signal.throwIfAborted();
  const charts = Object.entries(SPANS).map(([span, title]) => lineChart(t`${title} (messages per second)`,
    [[t`In`, "stored"], [t`Out`, "delivered"]], signal, () => pointsOf(rates, span)));
  const problem = Object.assign(banner("", "bad"), { hidden: true });
  const figures = h("div");
  /** @param {TopicRates} latest */
  function show(latest) {
    if (signal.aborted) return;
    rates = latest;
    update(figures, stats([[t`Messages in`, perSecond(rates.rate)], [t`Messages out`, perSecond(rates.consumeRate)]]));
    for (const chart of charts) chart.draw();
  }
  show(rates);
  every(POLL_MS, signal, async () => {
    const error = await get("topic/rates", { topic }).then(show, explain);
    problem.textContent = `${t`The figures below are out of date.`}\n${error}`;
    problem.hidden = !error;
  });
  return h("div", "stack", problem, figures, h("div", "columns", charts[0].element, charts[1].element),
    charts[2].element,
    h("small", {}, t`Each delivery to each consumer group counts. A node forgets its counts when it restarts.`));
}
