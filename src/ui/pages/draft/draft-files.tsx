// A drafted rule as files to copy. The server writes the unit test, from the samples of a time at which the rule fired.
import { useState } from 'preact/hooks'
import { copyText } from '../../browser/copy.ts'
import { useApiState } from '../../server/load.ts'
import { Button } from '../../design/button.tsx'
import { seriesText } from '../../text.ts'
import type { Firing } from './draft-results.tsx'
import { prometheusRule, ruleFile, type DraftRule } from './draft-rule.ts'
import { LoadBoundary } from '../../parts/load-boundary.tsx'

const hints = {
  'Rule file': 'Save it in a file that rule_files of prometheus.yml names, and reload the server.',
  PrometheusRule: 'Apply it with kubectl. Add the labels by which your server selects rules.',
  'Unit test': 'Save it as test.yml beside the rule file rules.yml, and run: promhive tool test rules test.yml',
}
type Kind = keyof typeof hints

export function DraftFiles({ rule, firing }: { rule: DraftRule; firing: Firing | undefined }) {
  const [kind, setKind] = useState<Kind>('Rule file')
  const [copied, setCopied] = useState('')
  const isTest = kind === 'Unit test'
  const parameters = { rules: ruleFile(rule), time: String((firing?.firedAtMs ?? 0) / 1000), alert: seriesText(firing?.labels ?? {}) }
  const test = useApiState<string>(isTest && firing !== undefined ? 'api/promhive/backtest/unit_test' : '', parameters)
  const text = isTest ? (test.answer?.data ?? '') : kind === 'Rule file' ? ruleFile(rule) : prometheusRule(rule)
  return (
    <section>
      <h2>Use it</h2>
      <div class="panel">
        <div class="bar">
          <span class="tabs" role="group" aria-label="Show as">
            {(Object.keys(hints) as Kind[]).map((one) => (
              <Button key={one} aria-pressed={kind === one} onClick={() => setKind(one)}>
                {one}
              </Button>
            ))}
          </span>
          <Button disabled={text === ''} onClick={() => void copyText(text).then((isCopied) => setCopied(isCopied ? text : ''))}>
            Copy
          </Button>
          <span class="hint" role="status">
            {text !== '' && copied === text && 'Copied.'}
          </span>
        </div>
        {isTest && firing === undefined && (
          <p>A unit test is made from a time at which the rule fired. Choose a longer time or another threshold.</p>
        )}
        <LoadBoundary of={[test]} />
        {text !== '' && (
          <>
            <pre class="file" tabIndex={0} role="region" aria-label={kind}>
              {text}
            </pre>
            <p class="hint">{hints[kind]}</p>
          </>
        )}
      </div>
    </section>
  )
}
