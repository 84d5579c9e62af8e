// Names the types of all messages between nodes, for message-fields.ts. Only the compiler reads this file.
import type { channels, Channel } from '../../../protocols/bus/control.ts'
import type { PeerFailure, PeerRequest } from '../../../protocols/bus/peer-message.ts'
import type { PeerResponses } from '../../../protocols/bus/peer-responses.ts'
import type { documentSubjects, subjects } from '../../../protocols/bus/subjects.ts'
import type { Operation, operations } from '../../../src/storage/shards/shared/operations.ts'
import type { repairOperations } from '../../../src/storage/shards/shared/repair-operations.ts'

type TypesOf<Subject> = Subject extends { types: infer Types }
  ? Types
  : Subject extends (...to: never) => infer S
    ? TypesOf<S>
    : never
type BySubject<Table> = { [Key in keyof Table]: TypesOf<Table[Key]> }
type AllOperations = typeof operations & typeof repairOperations

export declare const messages: {
  subjects: BySubject<typeof subjects>
  documents: BySubject<ReturnType<typeof documentSubjects>>
  channels: {
    [Key in keyof typeof channels]: (typeof channels)[Key] extends Channel<infer Q, infer A>
      ? { request: Q; piece: A }
      : never
  }
  operations: {
    [Key in keyof AllOperations]: AllOperations[Key] extends Operation<infer Q, infer A>
      ? { request: Q; response: A }
      : never
  }
  peers: {
    [Kind in PeerRequest['kind']]: { request: Extract<PeerRequest, { kind: Kind }>; response: PeerResponses[Kind] }
  } & {
    failure: { response: PeerFailure }
  }
}
