// /alertmanager-discovery: the Alertmanagers to which alerts are sent.
import { useEffect } from 'preact/hooks'
import { goTo, useAddress } from '../navigation/address.ts'
import { showsAlertmanager, useFlags } from '../server/flags.ts'
import { useApi } from '../server/load.ts'
import { newAddress } from '../navigation/old-links.ts'
import { State } from '../design/state.tsx'
import { type Trouble, Troubles } from '../parts/troubles.tsx'
import { webLink } from '../text.ts'
import { ownAlertmanager } from '../server/where-alertmanagers-are.ts'

type Alertmanagers = Readonly<Record<'activeAlertmanagers' | 'droppedAlertmanagers', readonly Readonly<{ url: string }>[]>>

export default function AlertmanagersPage() {
  const flags = useFlags()
  const isAgent = flags?.['agent'] === 'true'
  const { answer } = useApi<Alertmanagers>(flags === null || isAgent ? '' : 'api/v1/alertmanagers', {}, 30_000)
  const troubles = (useApi<readonly Trouble[]>('api/v1/targets/discovery', {}, 30_000).answer?.data ?? []).filter(
    (one) => one.alertmanagers !== '',
  )
  const link = useAddress().parameters.get('link') ?? ''
  const isHere = showsAlertmanager(flags)
  useEffect(() => {
    // the server also has these pages for the embedded Alertmanager
    const address = isHere ? newAddress(link, 'alertmanager') : null
    if (address !== null && /^(silences|notifications)/.test(address)) goTo(address, true)
  }, [isHere, link])
  const active = (answer?.data.activeAlertmanagers ?? []).map(({ url }) => url.replace(/\/api\/v2\/alerts$/, ''))
  const own = ownAlertmanager(flags ?? {})
  const all = [...new Set([...(own === '' ? [] : [own]), ...active])]
  return (
    <>
      <h1>Alertmanagers</h1>
      {isAgent && <p class="empty">An agent evaluates no rules, so it sends no alerts.</p>}
      {troubles.length > 0 && <Troubles all={troubles} />}
      {link !== '' && <p class="notice">The link you followed is for an Alertmanager. Open it there:</p>}
      {answer !== null && all.length === 0 && (
        <p class="empty">
          No Alertmanager receives alerts. Configure alerting.alertmanagers in prometheus.yml, or start one here with
          --alertmanager.config.file.
        </p>
      )}
      <ul class="cards">
        {all.map((url) => (
          <li key={url}>
            <State of="good">{url === own ? 'inside this server' : 'active'}</State>
            {webLink(url) === null ? (
              <code class="name">{url}</code>
            ) : (
              <a class="name" href={`${url}/${link}`} rel="noopener noreferrer">
                {url}
              </a>
            )}
          </li>
        ))}
        {answer?.data.droppedAlertmanagers.map(({ url }) => (
          <li key={url}>
            <State of="off">dropped</State>
            <code class="name">{url}</code>
          </li>
        ))}
      </ul>
    </>
  )
}
