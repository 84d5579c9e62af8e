// /config: the current configuration.
import { PageHeader } from '../design/page-header.tsx'
import { CopyButton } from '../parts/copy-button.tsx'
import { useApi } from '../server/load.ts'
import { ConfigView } from './status/config-view.tsx'

export default function ConfigPage() {
  const yaml = useApi<Readonly<{ yaml: string }>>('api/v1/status/config', { everyMs: 10_000 }).answer?.data.yaml
  return (
    <>
      <PageHeader
        title="Configuration"
        about="The configuration in use, with its defaults filled in and its secrets hidden."
      >
        {yaml !== undefined && <CopyButton text={yaml} />}
      </PageHeader>
      {yaml !== undefined && <ConfigView yaml={yaml} />}
    </>
  )
}
