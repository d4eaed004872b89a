// For a screen on the wall: the first view without controls, below the town's title and its time.
import { Clock, Health } from "../frame/status.js";
import { useRead } from "../parts.js";
import { districtTitles } from "../town.js";
import { html } from "../vendor/preact.js";
import { t } from "../words.js";
import { TodayView } from "./today.js";

export function WallView() {
  const { data, error } = useRead("ClusterAdmin/GetClusterStatus", {}, 5000);
  return html`<${TodayView} isWall>
    <div class="wall-head"><h1>${districtTitles.value?.get("city") ?? t("view-today")}</h1><${Health} status=${data} isOld=${error !== null} /><${Clock} /></div>
  <//>`;
}
