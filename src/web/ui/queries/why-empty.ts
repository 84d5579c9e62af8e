// Requests the server's explanation of an empty result.
import { diagnosisPath, type QueryDiagnosis } from '../../../../protocols/http/diagnosis.ts'
import { callApi, messageOf } from '../server/api.ts'
import { capitalized, clockText } from '../text.ts'

const unreadable = 'Some samples cannot be read now.'

export const diagnosisText = (message: string, lastSample: string | number | undefined): string =>
  lastSample === undefined ? message : `${message} The last matching sample was at ${clockText(lastSample)}.`

/**
 * Returns '' if the server has no explanation.
 * @param gaps the warnings of the empty result that data is missing.
 */
export async function whyEmpty(
  query: string,
  timeMs: number,
  gaps: readonly string[],
  signal: AbortSignal,
): Promise<string> {
  if (gaps.length > 0) return `The cause is unknown. ${unreadable}`

  // Without the leading slash, the path is relative to the page
  const path = diagnosisPath.slice(1)
  try {
    const { data } = await callApi<QueryDiagnosis | null>(path, { query, time: String(timeMs / 1000) }, signal)
    return data ? diagnosisText(data.message, data.lastSampleMs) : ''
  } catch (thrown) {
    return `The cause is unknown. ${capitalized(messageOf(thrown).replace(/^partial response.*/, unreadable))}`
  }
}
