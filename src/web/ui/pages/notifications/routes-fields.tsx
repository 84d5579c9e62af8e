// The text areas for editing a saved Alertmanager configuration and its templates, with the server's errors about them.
import { useEffect, useRef } from 'preact/hooks'
import type { SavedRoutesParts } from '../../../../../protocols/http/saved-routes.ts'
import { Problem } from '../../design/notice.tsx'
import styles from './routes.module.css'

/**
 * A first configuration for the editor. @param destinations the addresses to which saved receivers may send. The
 * example uses one without a wildcard.
 */
export function exampleParts(destinations: readonly string[]): SavedRoutesParts {
  const origin =
    destinations.find((one) => /^https?:[^*]*$/.test(one))?.replace(/\/$/, '') ?? 'https://hooks.example.org'
  const config = `route:
  receiver: team
  group_by: [alertname]
receivers:
  - name: team
    webhook_configs:
      - url: ${origin}/alerts
`
  return { alertmanager_config: config, template_files: {} }
}

type Props = Readonly<{
  parts: SavedRoutesParts
  isReadOnly: boolean
  /** The server's errors, one on each line; '' if there are none. */
  problem: string
  change: (parts: SavedRoutesParts) => void
}>

export function RoutesFields({ parts, isReadOnly, problem, change }: Props) {
  const area = useRef<HTMLTextAreaElement>(null)
  // A text area has no line numbers, so the line of the first problem is selected.
  useEffect(() => {
    const line = /^alertmanager_config:(\d+)/.exec(problem)?.[1]
    if (line === undefined || area.current === null) return
    const upToEnd = area.current.value.split('\n').slice(0, Number(line)).join('\n')
    area.current.setSelectionRange(upToEnd.lastIndexOf('\n') + 1, upToEnd.length)
    area.current.focus()
  }, [problem])
  const files = Object.entries(parts.template_files)
  const common = { spellcheck: false, readOnly: isReadOnly }
  return (
    <>
      <label>
        Configuration, as in alertmanager.yml
        <textarea
          {...common}
          ref={area}
          class={styles.configuration}
          value={parts.alertmanager_config}
          onInput={({ currentTarget }) => change({ ...parts, alertmanager_config: currentTarget.value })}
        />
      </label>
      {(files.length > 0 ? files : [['team.tmpl', ''] as const]).map(([name, text]) => (
        <label key={name}>
          Templates in {name}
          <textarea
            {...common}
            value={text}
            onInput={({ currentTarget }) =>
              change({ ...parts, template_files: { ...parts.template_files, [name]: currentTarget.value } })
            }
          />
        </label>
      ))}
      {problem.split('\n').map((text, i) => (
        <Problem key={i} text={text.replace(/^alertmanager_config:(\d+):\d+/, 'Line $1')} />
      ))}
    </>
  )
}
