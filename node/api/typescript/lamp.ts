// A first client: reads a lamp's twin, sets its level, reads the reason of an error, and follows the feed.
// Usage: node build/lamp.js PROFILE DISTRICT/DEVICE
import { createClient } from "@connectrpc/connect";
import { connect, reasonOf } from "./connect.js";
import { FeedService } from "./generated/kvarter/v1/feed_pb.js";
import { TwinService } from "./generated/kvarter/v1/twin_pb.js";
import { Priority } from "./generated/kvarter/v1/value_pb.js";

const [profile, lamp] = process.argv.slice(2);
if (!lamp?.includes("/")) throw new Error("give a client profile and DISTRICT/DEVICE");
const [district, device] = lamp.split("/");
const name = `districts/${district}/devices/${device}`;

const transport = connect(profile);
const twins = createClient(TwinService, transport);
const feed = createClient(FeedService, transport);
const deadline = { timeoutMs: 10_000 };

function setLevel(level: number) {
  const set = [{ attribute: "dimmingLevel", value: { kind: { case: "number", value: level } } } as const];
  return twins.patchDesired({ name, set, priority: Priority.OPERATOR, holdTime: { seconds: 600n } }, deadline);
}

const { twin, position } = await twins.getTwin({ name }, deadline);
for (const { attribute, value } of twin?.reported ?? []) {
  console.log(`reported: ${attribute}=${value?.kind.value}`);
}

await setLevel(40);

try {
  await setLevel(140);
} catch (error) {
  if (reasonOf(error) !== "INVALID") throw error;
  console.log("refused: dimmingLevel=140 is INVALID");
}

// The feed continues where the twin was read, so it has the change. To resume it later, keep each message's `next` as the cursor.
const subscription = new AbortController();
for await (const { facts } of feed.subscribe({ cursors: position && [position] }, { signal: subscription.signal })) {
  const changes = facts.flatMap(({ device, fact }) => (device === name && fact.case === "desiredChanged" ? fact.value.set : []));
  const change = changes.find(({ priority }) => priority === Priority.OPERATOR);
  if (change) {
    console.log(`desired: ${change.attribute}=${change.value?.kind.value} by ${change.holder}`);
    break;
  }
}
subscription.abort();
