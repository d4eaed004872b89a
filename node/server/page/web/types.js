/**
 * What the API answers, as JSON: https://protobuf.dev/programming-guides/json. Absent fields have their default value, and
 * 64-bit numbers are texts. This file is no module, so all others see its types.
 *
 * @typedef {{number?: number, integer?: string, boolean?: boolean, text?: string, point?: {latitude?: number, longitude?: number}}} Value
 * @typedef {{
 *   name: string, kind: string, location?: {latitude?: number, longitude?: number}, labels?: Record<string, string>,
 *   title?: string, properties?: Record<string, Value>, expectedIntervalS?: number, expectedDelayS?: number, silentHours?: string,
 *   settings?: Record<string, Value>,
 * }} Device
 * @typedef {{
 *   name: string, format: "seconds" | "integer" | "hours", min?: number, max?: number, field?: string, buttonText: string, inputText: string,
 * }} DeviceSetting A row of `DEVICE_SETTINGS` in `kvarter-model`. Without a `field`, its value is in `Device.settings`.
 * @typedef {{attribute: string, value?: Value, observeTime?: string, quality?: string, sentences?: Title, replacedSentences?: Title,
 *   doubtSentences?: Title}} Reported
 * @typedef {{attribute: string, value?: Value, priority?: string, holder?: string, untilTime?: string, caller?: string, bound?: string}} Desired
 * @typedef {{
 *   device: Device, reported?: Reported[], desired?: Desired[], outranked?: Desired[], releases?: {attribute: string, value?: Value}[],
 *   connectivity?: {connected?: boolean, changeTime?: string}, version?: string, registerTime?: string, openCommands?: string[],
 *   activity?: {running?: boolean, failed?: boolean, stepTime?: string}, scheduleSentences?: Title,
 *   advice?: {changes?: {device: string, name: string, value?: string}[], omittedCount?: number},
 *   recordState?: {status: string, unreviewed?: boolean, overdue?: boolean, countableUntilTime?: string},
 *   deviceId?: string, formerNames?: {name: string, endTime: string}[],
 *   outOfService?: {note: string, caller?: string, startTime: string, expectedEndTime: string, station?: string}, exemptFrom?: string[],
 *   sensor?: {id?: string, formerIds?: string[], exchangeTime: string, offsets?: Record<string, number>},
 *   reporting?: {intervalS?: number, source?: string, silentAfterS?: number, delayS?: number, delayAllowanceS?: number,
 *     sleepsAtNight?: boolean, isInSilentHours?: boolean},
 *   binding?: ConnectorBinding,
 * }} Twin
 * @typedef {{connector?: string, client?: string, protocol?: string, address?: string, next?: ConnectorBinding, plant?: PlantRecord}} ConnectorBinding
 * @typedef {{identity?: string, otherIdentity?: string, overridden?: string[], leftBehind?: string}} PlantRecord
 *
 * @typedef {"quiet" | "accent" | "good" | "warning" | "alarm"} Tone A colour with a meaning; `data-tone` gives it to an element.
 * @typedef {Record<string, string>} Title By language.
 * @typedef {{
 *   number?: number, name: string, type: string, unit?: string, minimum?: number, maximum?: number, values?: string[],
 *   writable?: boolean, description?: string, intervalS?: number, summary?: string, derived?: boolean, property?: boolean,
 *   bytesMax?: number, refersTo?: string[], time?: boolean, columns?: Attribute[], sharedColumns?: number, title?: Title,
 *   valueTitles?: Record<string, {title?: Title}>, personalDays?: number, descriptionIn?: Title, group?: string, standard?: string,
 *   formula?: string,
 * }} Attribute
 * @typedef {{name: string, title?: Title, description?: string, arguments?: Attribute[], sets?: Record<string, string>, holdS?: number}} CommandKind
 * @typedef {{kind: string, attribute: string, releases?: string[], required?: boolean, ageMaxS?: number, followsWithinS?: number, alternative?: string[], without?: string, withoutIn?: Title}} Input
 * @typedef {{
 *   name: string, description?: string, attributes?: Attribute[], commands?: CommandKind[], class?: string, headline?: string, about?: string, system?: string,
 *   closed?: string[], title?: Title, alarmTitles?: Record<string, {title?: Title}>, safeState?: Record<string, Value>,
 *   inputs?: Input[], baseline?: Title, rough?: boolean, texts?: Record<string, {title?: Title}>,
 * }} Kind
 *
 * @typedef {{
 *   name: string, action?: string, arguments?: {name: string, value: Value}[], state: string, issueTime?: string,
 *   stateTime?: string, deadline?: string, detail?: string, caller?: string,
 * }} Command
 *
 * @typedef {{
 *   id: string, zone?: string, apiAddress?: string, reachable?: boolean, shardsLed?: number, state?: string, replicas?: number,
 *   drained?: boolean, complaints?: string[], name?: string, silentSince?: string, peerAddress?: string, running?: boolean,
 *   unverified?: boolean, reverted?: boolean,
 * }} NodeStatus
 * @typedef {{
 *   shard?: number, leader?: string, replicas?: string[], term?: string, moving?: boolean, stoppedSince?: string,
 *   lagging?: {node: string, lag?: string}[], spareNodes?: number,
 * }} ShardStatus
 * @typedef {{shard: number, from: string, to: string, time: string, withoutLeader?: string}} LeaderChange
 * @typedef {{
 *   nodes?: NodeStatus[], shards?: ShardStatus[], districts?: {name: string, shard: number}[], answeredBy?: string,
 *   latestBackup?: string, backupsUndeletedSince?: string, leaderChanges?: LeaderChange[], openToCertificates?: boolean,
 *   brokenLinks?: {from: string, to: string}[], slowLinks?: {from: string, to: string, roundTrip?: string}[], roundTripMax?: string,
 * }} ClusterStatus
 */
