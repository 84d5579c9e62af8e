// A configuration in YAML, with an outline that leads to its sections, jobs and receivers.
import { useMemo, useRef } from 'preact/hooks'
import { Button } from '../../design/button.tsx'
import { Highlighted, highlightedLengthMax } from '../../parts/source-code.tsx'
import { configParts } from './config-outline.ts'
import styles from './config-view.module.css'

export function ConfigView({ yaml }: { yaml: string }) {
  const parts = useMemo(() => configParts(yaml), [yaml])
  const code = useRef<HTMLPreElement>(null)
  return (
    <div class={styles.view}>
      <div class={styles.outline} role="group" aria-label="Outline">
        {parts.map(
          ({ title, isSection }, i) =>
            title !== '' && (
              <Button
                key={i}
                kind="plain"
                isSmall
                title={title}
                data-section={isSection || undefined}
                onClick={() => code.current!.children[i]!.scrollIntoView()}
              >
                {title}
              </Button>
            ),
        )}
      </div>
      <pre ref={code} class="box">
        {parts.map(({ text }, i) => (
          <span key={i}>{yaml.length > highlightedLengthMax ? text : <Highlighted text={text} language="yaml" />}</span>
        ))}
      </pre>
    </div>
  )
}
