// Tries retention rules on the stored series while the user types. It changes nothing on the server.
import { useEffect, useState } from 'preact/hooks'
import { manualTopics } from '../../../../../protocols/http/manual-topics.ts'
import { manualLink } from '../../../../../protocols/http/manual.ts'
import type { RetentionPreviewData, StorageData } from '../../../../../protocols/http/storage-responses.ts'
import { useForm } from '../../browser/drafts.ts'
import { Button } from '../../design/button.tsx'
import { Notice } from '../../design/notice.tsx'
import { CopyButton } from '../../parts/copy-button.tsx'
import { LoadBoundary } from '../../parts/load-boundary.tsx'
import { callApi } from '../../server/api.ts'
import { useLoadState } from '../../server/load.ts'
import { YamlInput } from '../rules/yaml-input.tsx'
import { outlookOf, savingText, warningText } from './outlook.ts'
import styles from './rule-table.module.css'
import { RuleTable } from './rule-table.tsx'

/** A preview reads blocks, so it waits for a pause in the typing. */
const typingPauseMs = 600

const example = `rules:
  # The first match wins: health, and the results of recording rules
  - match: '{__name__=~"up|.+:.+"}'
    time: 2y
  # All other series
  - time: 30d
`

/** @param initial the server's own rules; null if it has none. */
export function RuleEditor({ data, initial }: Readonly<{ data: StorageData; initial: string | null }>) {
  const [{ text }, change, discard] = useForm('retention rules', { text: initial ?? example })
  // The text at the last pause in typing, which is what the preview is for
  const [previewedText, setPreviewedText] = useState(text)
  useEffect(() => {
    const timer = window.setTimeout(() => setPreviewedText(text), typingPauseMs)
    return () => window.clearTimeout(timer)
  }, [text])

  // With a constant `subject`, the previous preview stays visible while the next one loads
  const loaded = useLoadState(
    previewedText,
    (signal) => callApi<RetentionPreviewData>('api/promhive/storage/preview', { rules: previewedText }, signal),
    { subject: 'preview' },
  )
  const preview = loaded.answer?.data
  const isValid = loaded.state === 'current' && previewedText === text && preview?.problems.length === 0
  return (
    <div class={styles.editor}>
      <div data-undimmed>
        <YamlInput label="Rules to try" text={text} isReadOnly={false} set={(typed) => change({ text: typed })} />
        <div class="bar">
          <CopyButton text={text} disabled={!isValid}>
            Copy the file
          </CopyButton>
          <Button kind="plain" onClick={discard}>
            Reset
          </Button>
          <span class="hint small">
            Nothing changes until you <a href={manualLink(manualTopics.retentionApply)}>give the file to the server</a>.
          </span>
        </div>
      </div>
      <div aria-live="polite">
        <LoadBoundary of={[loaded]}>{preview !== undefined && <Result data={data} preview={preview} />}</LoadBoundary>
      </div>
    </div>
  )
}

function Result({ data, preview }: Readonly<{ data: StorageData; preview: RetentionPreviewData }>) {
  const { nowMs, problems, warnings, rules, forecast, generalMs } = preview
  if (problems.length > 0)
    return (
      <>
        {problems.map((problem) => (
          <Notice key={problem} kind="bad">
            {problem}
          </Notice>
        ))}
      </>
    )

  // `generalMs` is the general retention that the preview assumes: the server's, unless a rule needs a longer one
  const { kind, title } = outlookOf({ ...data, rules, forecast, retention: { ...data.retention, timeMs: generalMs } })
  return (
    <>
      <Notice kind={kind}>
        <b>{savingText(preview)}</b> {title}
      </Notice>
      {warnings.map((warning) => (
        <Notice key={warning}>{warningText(warning)}</Notice>
      ))}
      <RuleTable rules={rules} nowMs={nowMs} />
    </>
  )
}
