// A client for the HTTP API of a node: writes, queries, and the status of the hive. Throws if a request times out.
import type { ClusterStatus } from '../../../protocols/http/cluster-responses.ts'

const responseMsMax = 10_000
const reloadMsMax = 60_000

/** A sample as the query API returns it. */
type Point = [seconds: number, text: string]

const pointValue = ([, text]: Point): number => Number(text)

export type Series = Readonly<{
  metric: Readonly<Record<string, string>>
  values: readonly (readonly [timeMs: number, value: number])[]
}>

async function request<T>(
  url: string,
  path: string,
  form: Readonly<Record<string, string>> = {},
  method = 'GET',
): Promise<T> {
  const response = await fetch(`${url}/api/v1/${path}?${new URLSearchParams(form)}`, {
    method,
    signal: AbortSignal.timeout(responseMsMax),
  })
  const { data, error } = (await response.json()) as { data: T; error?: string }
  if (error !== undefined) throw new Error(`${url}/api/v1/${path}: ${response.status} ${error}`)
  return data
}

/** Sends a compressed remote-write request. Never throws: the status is 0 if there is no response. */
export async function remoteWrite(
  url: string,
  body: Uint8Array<ArrayBuffer>,
  timeoutMs: number,
): Promise<{ status: number; text: string }> {
  const headers = { 'Content-Encoding': 'snappy', 'Content-Type': 'application/x-protobuf' }
  try {
    const response = await fetch(`${url}/api/v1/write`, {
      method: 'POST',
      headers,
      body,
      signal: AbortSignal.timeout(timeoutMs),
    })
    return { status: response.status, text: (await response.text()).trim() }
  } catch {
    return { status: 0, text: '' }
  }
}

/** Raw samples of a selector with a range. The response may be partial, so that the caller can count what it lacks. */
export async function samples(url: string, query: string): Promise<Series[]> {
  const { result } = await request<{ result: { metric: Record<string, string>; values: Point[] }[] }>(url, 'query', {
    query,
    partial_response: 'true',
  })
  return result.map(({ metric, values }) => ({
    metric,
    values: values.map(([seconds, text]) => [Math.round(seconds * 1000), Number(text)] as const),
  }))
}

/**
 * Runs an instant query. Returns the values by one label, whether the response is marked as partial, the error if it
 * was refused for that, and whether it has infos, such as that a node which receives writes does not respond.
 */
export async function valuesBy(
  url: string,
  label: string,
  query: string,
  timeMs: number,
): Promise<
  Readonly<{ values: ReadonlyMap<string, number>; isPartial: boolean; refusal: string | null; hasInfos: boolean }>
> {
  const form = new URLSearchParams({ query, time: String(timeMs / 1000) })
  const response = await fetch(`${url}/api/v1/query?${form}`, { signal: AbortSignal.timeout(responseMsMax) })
  if (!response.ok) {
    const text = await response.text()
    if (!text.includes('partial response')) throw new Error(`${url}: ${response.status} ${text}`)
    return { values: new Map(), isPartial: true, refusal: text, hasInfos: false }
  }

  const {
    data,
    warnings = [],
    infos = [],
  } = (await response.json()) as {
    data: { result: { metric: Record<string, string>; value: Point }[] }
    warnings?: string[]
    infos?: string[]
  }
  const values = new Map(data.result.map(({ metric, value }) => [metric[label] ?? '', pointValue(value)]))
  const isPartial = warnings.some((warning) => warning.startsWith('partial response'))
  return { values, isPartial, refusal: null, hasInfos: infos.length > 0 }
}

/** Runs an instant query, and returns the value of each series. */
export async function values(url: string, query: string): Promise<number[]> {
  const { result } = await request<{ result: { value: Point }[] }>(url, 'query', { query })
  return result.map(({ value }) => pointValue(value))
}

/** Throws with the node's message if the reload fails. */
export async function reload(url: string): Promise<void> {
  const response = await fetch(`${url}/-/reload`, { method: 'POST', signal: AbortSignal.timeout(reloadMsMax) })
  const text = await response.text()
  if (!response.ok) throw new Error(`${url}/-/reload: ${response.status} ${text.trim()}`)
}

export async function isAvailable(url: string): Promise<boolean> {
  const response = await fetch(`${url}/-/available`, { method: 'HEAD', signal: AbortSignal.timeout(responseMsMax) })
  return response.ok
}

export const clusterStatus = (url: string): Promise<ClusterStatus> => request(url, 'cluster')

/**
 * Sends an operator's command about the node named `node` to the node at `url`.
 * @param verb drain, restore or rebalance.
 */
export const sendCommand = (url: string, verb: string, node: string): Promise<unknown> =>
  request(url, `cluster/${verb}`, { node }, 'POST')

/** Orders the hive to split its shards until there are this many. Does not wait for that. */
export const reshard = (url: string, shards: number): Promise<unknown> =>
  request(url, 'cluster/reshard', { shards: String(shards) }, 'POST')

/** Runs a range query that ends now, only for its load, and drops the result. */
export async function rangeQuery(
  url: string,
  { query, rangeSeconds, stepSeconds }: Readonly<{ query: string; rangeSeconds: number; stepSeconds: number }>,
): Promise<void> {
  const end = Date.now() / 1000
  const start = end - rangeSeconds
  await request(url, 'query_range', { query, start: String(start), end: String(end), step: String(stepSeconds) })
}
