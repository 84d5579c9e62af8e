// The text areas for editing a saved Alertmanager configuration and its templates, with the server's errors about them.
import { useEffect, useRef } from 'preact/hooks'
import type { SavedRoutesParts } from '../../../../../protocols/http/saved-routes.ts'
import { Problem } from '../../design/notice.tsx'
import styles from './routes.module.css'

/**
 * A first configuration for the editor.
 * @param destinations the addresses to which saved receivers may send.
 */
export function exampleParts(destinations: readonly string[]): SavedRoutesParts {
  const urlWithoutWildcard = destinations.find((destination) => /^https?:[^*]*$/.test(destination))
  const origin = urlWithoutWildcard?.replace(/\/$/, '') ?? 'https://hooks.example.org'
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

/** The name and text of the file that is offered while there are no templates. */
const emptyTemplateFile = ['team.tmpl', ''] as const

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
    const [, line] = /^alertmanager_config:(\d+)/.exec(problem) ?? []
    if (line === undefined || area.current === null) return

    const textThroughLine = area.current.value.split('\n').slice(0, Number(line)).join('\n')
    area.current.setSelectionRange(textThroughLine.lastIndexOf('\n') + 1, textThroughLine.length)
    area.current.focus()
  }, [problem])

  const files = Object.entries(parts.template_files)
  const areaProps = { spellcheck: false, readOnly: isReadOnly }
  return (
    <>
      <label>
        Configuration, as in alertmanager.yml
        <textarea
          {...areaProps}
          ref={area}
          class={styles.configuration}
          value={parts.alertmanager_config}
          onInput={({ currentTarget }) => change({ ...parts, alertmanager_config: currentTarget.value })}
        />
      </label>
      {(files.length > 0 ? files : [emptyTemplateFile]).map(([name, text]) => (
        <label key={name}>
          Templates in {name}
          <textarea
            {...areaProps}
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
