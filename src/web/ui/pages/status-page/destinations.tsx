// Where the status page is published: a row for each kind of destination.
import { useState } from 'preact/hooks'
import { destinationKinds, type DestinationKind } from '../../../../../protocols/http/availability/status-page.ts'
import { Button } from '../../design/button.tsx'
import { List } from '../../design/list.tsx'
import { Problem } from '../../design/notice.tsx'
import { State } from '../../design/state.tsx'
import { WebLink } from '../../design/web-link.tsx'
import { Sure } from '../../parts/sure.tsx'
import { useChange } from '../rules/use-change.ts'
import { verbatim } from '../targets/target-options.tsx'
import { ChangeDialog } from './change-dialog.tsx'
import { changePage, type SetupProps } from './requests.ts'
import styles from './status-page.module.css'

type Description = Readonly<{ title: string; about: string; field?: string; example?: string; hint: string }>

const descriptions: Readonly<Record<DestinationKind, Description>> = {
  listen: {
    title: 'An address of its own',
    about: 'The server answers there with the page, and with nothing else.',
    field: 'Listen address',
    example: ':8080',
    hint: 'With only a port, anybody who can reach this machine can read the page.',
  },
  directory: {
    title: 'A directory',
    about: 'For your own web server. The page stays there if Promhive stops.',
    field: 'Path on the server',
    example: '/var/www/status',
    hint: 'It must be new or empty, and the server must be allowed to write there.',
  },
  bucket: {
    title: 'A bucket',
    about: 'For S3 and the like. The page stays there if this machine fails.',
    hint: 'Use a bucket without other data, and describe it on the server, in the format of Thanos, in',
  },
}

/** A wildcard address is reached by the name under which this page was. */
const urlOf = (address: string): string =>
  `http://${address.replace(/^(0\.0\.0\.0|\[::\])?:/, `${location.hostname}:`)}/`

export function Destinations({ setup, changed }: SetupProps) {
  const [toStart, setToStart] = useState<DestinationKind | null>(null)
  const [toStop, setToStop] = useState<DestinationKind | null>(null)
  const { problem, run } = useChange()
  const stop = (kind: DestinationKind): void =>
    run(async () => void (await changePage('destinations', { [kind]: '' }).finally(changed)))

  const row = (kind: DestinationKind) => {
    const { title, about } = descriptions[kind]
    const publications = setup.publications.filter((publication) => publication.kind === kind)
    const failures = publications.filter((publication) => publication.problem !== null)
    const address = publications.at(-1)?.address
    const [level, word] = failures.length > 0 ? (['bad', 'fails'] as const) : (['good', 'public'] as const)
    return (
      <li key={kind} data-state={failures.length > 0 ? 'bad' : undefined}>
        <span>
          {address === undefined ? (
            <State of="off" isBadge children="off" />
          ) : (
            <State of={level} isBadge children={word} />
          )}
        </span>
        <span class={styles.about}>
          <b>{title}</b>
          <span class={styles.detail}>
            {kind === 'listen' && address ? (
              <WebLink to={urlOf(address)}>{urlOf(address)}</WebLink>
            ) : (
              (address ?? about)
            )}
          </span>
          {failures.map((failure) => (
            <span key={failure.node + failure.address} class={styles.failure}>
              {failure.node && `${failure.node}: `}
              {failure.problem}
            </span>
          ))}
        </span>
        {setup.maySetUp && (
          <span class={styles.actions}>
            {address === undefined ? (
              <Button aria-label={`Publish: ${title}`} onClick={() => setToStart(kind)} children="Publish" />
            ) : (
              <Button aria-label={`Stop: ${title}`} onClick={() => setToStop(kind)} children="Stop" />
            )}
          </span>
        )}
      </li>
    )
  }
  return (
    <section>
      <div class={styles.heading}>
        <h2>Where it is published</h2>
      </div>
      <Problem text={problem} />
      <List class={styles.list}>{destinationKinds.map(row)}</List>
      {toStart !== null && <PublishDialog kind={toStart} {...{ setup, changed }} close={() => setToStart(null)} />}
      {toStop !== null && (
        <Sure action="Stop publishing" act={() => stop(toStop)} close={() => setToStop(null)}>
          The page's files will be removed from there. Services and notes are kept.
        </Sure>
      )}
    </section>
  )
}

function PublishDialog({ kind, setup, changed, close }: SetupProps & { kind: DestinationKind; close: () => void }) {
  const { title, field, example = '', hint } = descriptions[kind]
  const [address, setAddress] = useState(example)
  const send = (): Promise<unknown> => changePage('destinations', { [kind]: kind === 'bucket' ? 'true' : address })
  return (
    <ChangeDialog title={title} action="Publish" {...{ send, changed, close }}>
      {field !== undefined && (
        <label>
          {field}
          <input required {...verbatim} value={address} onInput={(event) => setAddress(event.currentTarget.value)} />
        </label>
      )}
      <p class="hint">
        {hint} {kind === 'bucket' && <code class="name">{setup.bucketFile}</code>}
      </p>
    </ChangeDialog>
  )
}
