// Settings that are stored in the browser: colours, time zone, what the pages show, keys.
import { useEffect, useRef, useState } from 'preact/hooks'
import { serves } from '../navigation/address.ts'
import { remembered } from '../browser/remembered.ts'
import { isOn, pageSizes, showAtMost, shownMax, switchTo, type Setting } from '../browser/settings.ts'
import { chooseZone } from '../text.ts'
import { chosenTheme, chooseTheme, type Theme } from '../browser/theme.ts'
import { Button, Choice } from './elements.tsx'

export const keys: readonly (readonly [keys: string, what: string])[] = [
  ['Ctrl K', 'go to a page, a query, an alert or a metric'],
  ['/', 'type into the filter, or the expression'],
  ['g o', 'overview'],
  ['g q', 'query'],
  ['g e', 'explore'],
  ['g a', 'alerts'],
  ['g i', 'incidents'],
  ['g r', 'rules'],
  ['g t', 'targets'],
  ['g n', 'notifications'],
  ['g s', 'silences, or status'],
  ['?', 'this help'],
  ['Enter', 'run the expression; with Shift, a new line'],
  ['Escape', 'stop the query'],
]

/** Switches for the pages of a Prometheus. */
const switches: readonly (readonly [Setting, string])[] = [
  ['history', 'Keep a history of queries'],
  ['completion', 'Complete expressions'],
  ['linter', 'Mark errors in expressions'],
  ['warnings', 'Show warnings about results'],
  ['annotations', 'Show all annotations in the list of alerts'],
]

export function Preferences({ close }: { close: () => void }) {
  const dialog = useRef<HTMLDialogElement>(null)
  const [theme, setTheme] = useState(chosenTheme)
  const [zone, setZone] = useState(() => remembered('zone') ?? '')
  useEffect(() => dialog.current?.showModal(), [])
  const [size, setSize] = useState(shownMax)
  const own = Intl.DateTimeFormat().resolvedOptions().timeZone
  return (
    <dialog ref={dialog} class="preferences" aria-labelledby="preferences" onClose={close}>
      <div class="bar">
        <h1 id="preferences">Preferences and keys</h1>
        <Button class="push" onClick={() => dialog.current?.close()}>
          Close
        </Button>
      </div>
      <label>
        Colours
        <Choice
          value={theme}
          choose={(next) => {
            setTheme(next as Theme)
            chooseTheme(next as Theme)
          }}
          options={[['', 'as the system'], 'light', 'dark']}
        />
      </label>
      <label>
        Times are shown in
        <Choice
          value={zone}
          choose={(next) => {
            setZone(next)
            chooseZone(next)
          }}
          options={[['', `the browser's zone: ${own}`], 'UTC', ...Intl.supportedValuesOf('timeZone')]}
        />
      </label>
      {serves === 'prometheus' && (
        <>
          {switches.map(([name, text]) => (
            <Switch key={name} name={name} text={text} />
          ))}
          <label>
            Alerts and rule groups on a page
            <Choice
              value={String(size)}
              choose={(next) => {
                showAtMost(Number(next))
                setSize(shownMax())
              }}
              options={pageSizes.map(String)}
            />
          </label>
        </>
      )}
      <Switch name="letters" text="Keys that are a single letter or sign" />
      <table class="facts">
        <tbody>
          {keys.map(([name, what]) => (
            <tr key={name}>
              <th>
                <kbd>{name}</kbd>
              </th>
              <td>{what}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </dialog>
  )
}

function Switch({ name, text }: { name: Setting; text: string }) {
  return (
    <label class="switch">
      <input type="checkbox" defaultChecked={isOn(name)} onChange={(event) => switchTo(name, event.currentTarget.checked)} />
      {text}
    </label>
  )
}
