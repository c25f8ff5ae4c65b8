// When retention can delete unfinished work.
import { t } from "./language.js";
import { badge, time, twoLines } from "./ui.js";

/** @param {Deadline} work */
export function keptUntil({ deadlineTime = 0, deadlineForecast, deadlinePassed }) {
  if (deadlinePassed) return badge(t`The next trim`, "bad");
  return deadlineForecast ? twoLines(time(deadlineTime), t`At the present rate`) : time(deadlineTime);
}
