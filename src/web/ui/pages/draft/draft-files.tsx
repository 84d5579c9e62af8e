// A drafted rule as files to copy. The server writes the unit test, from the samples of a time at which the rule fired.
import { useState } from 'preact/hooks'
import { builtInFile } from '../../../../../protocols/http/saved-rules.ts'
import { useApiState } from '../../server/load.ts'
import { CopyButton } from '../../parts/copy-button.tsx'
import { Segments } from '../../design/choices.tsx'
import { seriesText } from '../../text.ts'
import type { Firing } from './draft-results.tsx'
import { prometheusRule, ruleFile, type DraftRule } from './draft-rule.ts'
import { LoadBoundary } from '../../parts/load-boundary.tsx'
import styles from './draft-results.module.css'

const hints = {
  'Rule file': 'Save it in a file that rule_files of prometheus.yml names, and reload the server.',
  PrometheusRule: 'Apply it with kubectl. Add the labels by which your server selects rules.',
  'Unit test': 'Save it as test.yml beside the rule file rules.yml, and run: promhive tool test rules test.yml',
}
type Kind = keyof typeof hints

type Props = Readonly<{
  rule: DraftRule
  /** A period in which the rule fired in the backtest; undefined if it never did. */
  firing: Firing | undefined
  /** The file that already has a rule of this name and group. */
  originalFile: string | null
}>

export function DraftFiles({ rule, firing, originalFile }: Props) {
  const [kind, setKind] = useState<Kind>('Rule file')
  const isTest = kind === 'Unit test'
  const parameters = {
    rules: ruleFile(rule),
    time: String((firing?.firedAtMs ?? 0) / 1000),
    alert: seriesText(firing?.labels ?? {}),
  }
  const unitTest = useApiState<string>('api/promhive/backtest/unit_test', {
    parameters,
    isEnabled: isTest && firing !== undefined,
  })
  const ruleText = kind === 'PrometheusRule' ? prometheusRule(rule) : parameters.rules
  const text = isTest ? (unitTest.answer?.data ?? '') : ruleText
  return (
    <section>
      <h2>Export</h2>
      <div class="box">
        <div class="bar">
          <Segments
            label="Show as"
            value={kind}
            choose={setKind}
            options={(Object.keys(hints) as Kind[]).map((name) => [name, name])}
          />
          <CopyButton class="push" text={text} disabled={text === ''} />
        </div>
        {isTest && firing === undefined && (
          <p>
            A unit test is made from a time at which the rule fired. Choose a longer time range or another threshold.
          </p>
        )}
        <LoadBoundary of={[unitTest]} />
        {text !== '' && (
          <>
            <pre class={styles.file} tabIndex={0} role="region" aria-label={kind}>
              {text}
            </pre>
            <p class="hint small">
              {kind === 'Rule file' && originalFile !== null && originalFile !== builtInFile
                ? `Replace the rule in ${originalFile} by this one, and reload the server.`
                : hints[kind]}
            </p>
          </>
        )}
      </div>
    </section>
  )
}
