// What Alertmanager sends over gossip: parts of its state, each with a key (cluster.proto).
import { protoFile } from '../proto-file.ts'

export type StatePart = Readonly<{ key: string; data: Uint8Array }>

const file = protoFile(`
  // A change. Its data is one or more messages, each preceded by its length (delimited.ts)
  message Part { string key = 1; bytes data = 2; }
  // Exchanged when peers push and pull
  message FullState { repeated Part parts = 1; }
`)
const partType = file<StatePart>('Part')
const fullStateType = file<{ parts: StatePart[] }>('FullState')

/** A plain copy of a decoded part. An empty `data` may be protobufjs' default value, so it is replaced by bytes. */
const copyPart = ({ key, data }: StatePart): StatePart => ({ key, data: data.length === 0 ? new Uint8Array(0) : data })

export const encodePart = (part: StatePart): Uint8Array => partType.encode(part)
/** The part's data is a view of `bytes`. @throws PromhiveError DECODE */
export const decodePart = (bytes: Uint8Array): StatePart => copyPart(partType.decode(bytes))

export const encodeFullState = (parts: readonly StatePart[]): Uint8Array => fullStateType.encode({ parts })
/** @throws PromhiveError DECODE */
export const decodeFullState = (bytes: Uint8Array): StatePart[] => fullStateType.decode(bytes).parts.map(copyPart)
