// The types of subjects on the bus. A subject is a string whose type also says what is sent on it, so the compiler
// checks senders and receivers against one declaration (subjects.ts, control.ts). cluster/messaging.ts sends and
// receives.
import { utf8Bytes, utf8Text } from '../../src/core/base/bytes.ts'

/** `types` exists only for the compiler. */
type Typed<Types> = string & { readonly types: Types }

/** Messages without a response. */
export type Topic<Message> = Typed<{ message: Message }>
/** Requests with one response each. */
export type RequestSubject<Request, Response> = Typed<{ request: Request; response: Response }>
/** Requests whose response comes in pieces, so that it may be larger than a NATS message. */
export type StreamSubject<Request, Piece> = Typed<{ request: Request; piece: Piece }>

export const topic = <Message>(name: string) => name as Topic<Message>
export const requestSubject = <Request, Response>(name: string) => name as RequestSubject<Request, Response>
export const streamSubject = <Request, Piece>(name: string) => name as StreamSubject<Request, Piece>

/** A value as JSON, for the messages that have always been sent in that form. `json` exists only for the compiler. */
export type JsonText<Value> = string & { readonly json: Value }
/** Like `JsonText`, as UTF-8 bytes. */
export type JsonBytes<Value> = Uint8Array & { readonly json: Value }

export const encodeJsonText = <Value>(value: Value) => JSON.stringify(value) as JsonText<Value>
export const decodeJsonText = <Value>(text: JsonText<Value>) => JSON.parse(text) as Value
export const encodeJsonBytes = <Value>(value: Value) => utf8Bytes(JSON.stringify(value)) as JsonBytes<Value>
export const decodeJsonBytes = <Value>(bytes: JsonBytes<Value>) => JSON.parse(utf8Text(bytes)) as Value
