// Profiles in the format of `go tool pprof`, a gzipped protobuf message (the caller compresses it), and as the text
// that `?debug=1` gives.
// Source: github.com/google/pprof proto/profile.proto.
import { protoFile } from '../proto-file.ts'

export type ValueType = Readonly<{ type: string; unit: string }>
export type Frame = Readonly<{ name: string; file: string; line: number }>
export type ProfileSample = Readonly<{
  /** One value per sample type. */
  values: readonly number[]
  /** Sorted from the innermost frame to the outermost. */
  stack: readonly Frame[]
  labels: Readonly<Record<string, string>>
}>
export type PprofProfile = Readonly<{
  sampleTypes: readonly ValueType[]
  /** The sample type that tools show first. */
  defaultType: string
  /** What the distance between two samples is measured in. `period` is that distance. */
  periodType: ValueType
  period: number
  timeMs: number
  durationMs: number
  samples: readonly ProfileSample[]
  comments: readonly string[]
}>

const file = protoFile(`
  // Names and other texts are positions in the string table
  message Profile {
    repeated ValueType sample_types = 1; repeated Sample samples = 2; repeated Location locations = 4; repeated Function functions = 5;
    repeated string strings = 6; int64 time_nanos = 9; int64 duration_nanos = 10; ValueType period_type = 11; int64 period = 12;
    repeated int64 comments = 13; int64 default_type = 14;
  }
  message ValueType { int64 type = 1; int64 unit = 2; }
  message Sample { repeated uint64 location_ids = 1; repeated int64 values = 2; repeated Label labels = 3; }
  message Label { int64 key = 1; int64 text = 2; }
  message Location { uint64 id = 1; Line line = 4; }
  message Line { uint64 function_id = 1; int64 line = 2; }
  message Function { uint64 id = 1; int64 name = 2; int64 system_name = 3; int64 file = 4; }
  message Outline { repeated bytes sample_types = 1; repeated bytes strings = 6; }
`)
const profileType = file('Profile')
/** Only the two fields of a Profile that `checkProfile` needs. */
const outlineType = file<{ sampleTypes: Uint8Array[]; strings: Uint8Array[] }>('Outline')

export function encodeProfile(profile: PprofProfile): Uint8Array {
  const strings = new Map<string, number>([['', 0]])
  const text = (value: string): number => {
    let at = strings.get(value)
    if (at === undefined) strings.set(value, (at = strings.size))
    return at
  }
  const valueType = ({ type, unit }: ValueType): object => ({ type: text(type), unit: text(unit) })
  const functions = new Map<string, Readonly<{ id: number; frame: Frame }>>()
  const locations = new Map<string, Readonly<{ id: number; functionId: number; line: number }>>()
  const locationOf = (frame: Frame): number => {
    const functionKey = `${frame.name}\xff${frame.file}`
    const key = `${functionKey}\xff${frame.line}`
    const known = locations.get(key)
    if (known !== undefined) return known.id
    let called = functions.get(functionKey)
    if (called === undefined) functions.set(functionKey, (called = { id: functions.size + 1, frame }))
    locations.set(key, { id: locations.size + 1, functionId: called.id, line: frame.line })
    return locations.size
  }
  // The order matters: earlier properties fill `locations`, `functions` and `strings`, which later ones list
  return profileType.encode({
    sampleTypes: profile.sampleTypes.map(valueType),
    samples: profile.samples.map(({ values, stack, labels }) => ({
      locationIds: stack.map(locationOf),
      values: values.map(Math.round),
      labels: Object.entries(labels).map(([key, value]) => ({ key: text(key), text: text(value) })),
    })),
    locations: Array.from(locations.values(), ({ id, ...line }) => ({ id, line })),
    functions: Array.from(functions.values(), ({ id, frame }) => ({
      id,
      name: text(frame.name),
      systemName: text(frame.name),
      file: text(frame.file),
    })),
    timeNanos: profile.timeMs * 1e6,
    durationNanos: Math.round(profile.durationMs * 1e6),
    periodType: valueType(profile.periodType),
    period: Math.round(profile.period),
    comments: profile.comments.map(text),
    defaultType: text(profile.defaultType),
    strings: [...strings.keys()],
  })
}

/**
 * Formats a profile as text. Samples with equal stacks are one entry with their number; with `debug` 2 and above, each
 * sample is an entry of its own with its labels.
 */
export function printProfile(kind: string, { samples, sampleTypes }: PprofProfile, debug: number): string {
  const total = samples.reduce((sum, { values }) => sum + (values[0] ?? 0), 0)
  const lines = [
    `${kind} profile: total ${total}`,
    `# values: ${sampleTypes.map(({ type, unit }) => `${type}/${unit}`).join(' ')}`,
    '',
  ]
  const stackText = (stack: readonly Frame[]): string =>
    stack.map(({ name, file, line }) => `#\t${name}${file === '' ? '' : `\t${file}:${line}`}`).join('\n')
  const add = (values: readonly number[], stack: readonly Frame[], labels: string): void => {
    lines.push(`${values.join(' ')} @${labels}`, stackText(stack), '')
  }
  if (debug >= 2) {
    for (const { values, stack, labels } of samples) {
      add(
        values,
        stack,
        Object.entries(labels)
          .map(([name, value]) => ` ${name}=${value}`)
          .join(''),
      )
    }
    return lines.join('\n')
  }
  const alike = new Map<string, { values: number[]; stack: readonly Frame[] }>()
  for (const { values, stack } of samples) {
    const known = alike.get(stackText(stack))
    if (known === undefined) alike.set(stackText(stack), { values: [...values], stack })
    else values.forEach((value, i) => (known.values[i]! += value))
  }
  for (const { values, stack } of [...alike.values()].sort((a, b) => b.values[0]! - a.values[0]!))
    add(values, stack, '')
  return lines.join('\n')
}

/**
 * Checks that the decompressed bytes are a profile with sample types and a string table. Returns null, or a description
 * of the problem.
 */
export function checkProfile(bytes: Uint8Array): string | null {
  try {
    const { sampleTypes, strings } = outlineType.decode(bytes)
    if (sampleTypes.length === 0) return bytes.length === 0 ? 'empty input file' : 'missing sample type information'
    return strings.length === 0 ? 'string table[0] must be ""' : null
  } catch {
    return 'unrecognized profile format'
  }
}
