// Encodes the JSON events of event-data.ts as protobuf, with the fields of Alertmanager's
// proto/eventrecorder/events/v2/events.proto.
import { protoFile } from '../../../../protocols/proto-file.ts'

const eventType = protoFile(`
  message Event { Time timestamp = 1; string instance = 2; Data data = 3; uint64 cluster_position = 4; }
  message Data {
    Startup alertmanager_startup_event = 1; Shutdown alertmanager_shutdown_event = 2;
    AlertEvent alert_created = 3; GroupEvent alert_resolved = 4; GroupEvent alert_grouped = 5; Notification notification = 6;
    SilenceEvent silence_created = 7; SilenceEvent silence_updated = 8; SilenceEvent silence_muted_alert = 9;
    InhibitionEvent inhibition_muted_alert = 10;
  }
  message Startup { string version = 1; string build_context = 2; }
  message Shutdown {}
  message AlertEvent { Alert alert = 1; }
  message GroupEvent { GroupedAlert alert = 1; GroupInfo group_info = 2; }
  message SilenceEvent { Silence silence = 1; MutedAlert muted_alert = 2; }
  message InhibitionEvent {
    repeated InhibitRule inhibit_rules = 1; MutedAlert muted_alert = 2; repeated uint64 inhibiting_fingerprints = 3;
  }
  message Notification {
    repeated GroupedAlert alerts = 1; repeated GroupedAlert firing_alerts = 2; repeated GroupedAlert resolved_alerts = 3;
    repeated GroupedAlert muted_alerts = 4; GroupInfo group_info = 5; Time repeat_interval = 6; Reason reason = 7; uint64 flush_id = 8;
    Integration integration = 9;
  }
  enum Reason {
    NOTIFY_REASON_UNSPECIFIED = 0; NOTIFY_REASON_FIRST_NOTIFICATION = 1; NOTIFY_REASON_NEW_ALERTS_IN_GROUP = 2;
    NOTIFY_REASON_NEW_RESOLVED_ALERTS = 3; NOTIFY_REASON_ALL_ALERTS_RESOLVED = 4; NOTIFY_REASON_REPEAT_INTERVAL_ELAPSED = 5;
  }
  message Integration { string name = 1; int64 index = 2; }
  message Alert {
    uint64 fingerprint = 1; string name = 2; repeated Pair labels = 3; repeated Pair annotations = 4; Time starts_at = 5; Time ends_at = 6;
    bool resolved = 7;
  }
  message GroupedAlert { uint64 fingerprint = 1; Alert details = 2; }
  message MutedAlert { repeated Pair labels = 1; uint64 fingerprint = 2; }
  message GroupInfo {
    string group_key = 1; repeated Pair group_labels = 2; string group_id = 3; string receiver_name = 4; repeated Matcher matchers = 5;
    string group_uuid = 6;
  }
  message Silence {
    string id = 1; repeated Matcher matchers = 2; repeated Pair annotations = 3; Time starts_at = 4; Time ends_at = 5; Time updated_at = 6;
    string created_by = 7; string comment = 8; repeated MatcherSet matcher_sets = 9; repeated MatcherSet receiver_matcher_sets = 10;
  }
  message InhibitRule {
    repeated Matcher source_matchers = 1; repeated Matcher target_matchers = 2; repeated string equal_labels = 3; string name = 4;
  }
  message MatcherSet { repeated Matcher matchers = 1; }
  message Matcher { MatcherType type = 1; string name = 2; string pattern = 3; string rendered = 4; }
  enum MatcherType { TYPE_UNSPECIFIED = 0; TYPE_EQUAL = 1; TYPE_REGEXP = 2; TYPE_NOT_EQUAL = 3; TYPE_NOT_REGEXP = 4; }
  // An entry of a map
  message Pair { string name = 1; string value = 2; }
  // A Timestamp or a Duration
  message Time { int64 seconds = 1; int32 nanos = 2; }
`)('Event')

export const eventProtobuf = (json: object): Uint8Array => eventType.encode(toMessage(json) as object)

const mapFieldName = /^(labels|groupLabels|annotations)$/
const timeFieldName = /^(@timestamp|repeatInterval|\w+At)$/

/** Converts JSON to the input of the encoder. Only maps and times differ between the two. */
function toMessage(json: unknown): unknown {
  if (Array.isArray(json)) return json.map(toMessage)
  if (typeof json !== 'object' || json === null) return json
  // The key `@timestamp` is the field `timestamp`
  return Object.fromEntries(
    Object.entries(json).map(([name, value]) => [name.replace('@', ''), toFieldValue(name, value)]),
  )
}

function toFieldValue(field: string, json: unknown): unknown {
  if (mapFieldName.test(field)) return Object.entries(json as object).map(([name, value]) => ({ name, value }))
  if (!timeFieldName.test(field)) return toMessage(json)

  // A time such as `2026-01-02T03:04:05.123456789Z`, or a duration such as `14400.5s`
  const withoutLastLetter = (json as string).slice(0, -1)
  const [whole = '', fraction = ''] = withoutLastLetter.split('.')
  return {
    seconds: field === 'repeatInterval' ? Number(whole) : Date.parse(`${whole}Z`) / 1000,
    nanos: Number(fraction.padEnd(9, '0')),
  }
}
