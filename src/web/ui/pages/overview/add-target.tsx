// Says how to add a target to this server, with the file and the kind of reload that it was started with.
import { Summary } from '../../design/disclosure.tsx'
import { useFlags } from '../../server/flags.ts'

const example = `scrape_configs:
  - job_name: my-app
    static_configs:
      - targets: ['my-host:8080']`

export function AddTarget({ isOpen }: { isOpen: boolean }) {
  const flags = useFlags()
  if (flags === null) return null
  const isAutomatic =
    flags['config.auto-reload'] === 'true' || (flags['enable-feature'] ?? '').includes('auto-reload-config')
  return (
    <details class="box" open={isOpen}>
      <Summary>
        <b>How to add a target</b>
      </Summary>
      {flags['kubernetes.monitors'] === 'true' && (
        <p>On Kubernetes, create a ServiceMonitor or PodMonitor for it. For other targets:</p>
      )}
      <p>
        If <code>promhive init</code> has set up this server, run <code>promhive add HOST</code> for a machine, or{' '}
        <code>promhive add URL</code> for a web site.
      </p>
      <p>
        A target is an address that serves <code>/metrics</code>, such as an exporter. Add a job to{' '}
        <code class="name">{flags['config.file'] ?? 'prometheus.yml'}</code>, or another address to the targets of a
        job:
      </p>
      <pre>{example}</pre>
      <p>
        {isAutomatic ? (
          `The server notices the change within ${flags['config.auto-reload-interval']}.`
        ) : flags['web.enable-lifecycle'] === 'true' ? (
          <>
            Then reload: <code class="name">curl -X POST {new URL('-/reload', document.baseURI).href}</code>.
          </>
        ) : (
          'Then send SIGHUP to the server, or restart it.'
        )}{' '}
        If there is no such file yet, <code>promhive init</code> writes one with the exporters of this machine; start
        the server again with it.
      </p>
    </details>
  )
}
