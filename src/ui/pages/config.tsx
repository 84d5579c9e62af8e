// /config: the current configuration.
import { useApi } from '../server/load.ts'

export default function ConfigPage() {
  const { answer } = useApi<Readonly<{ yaml: string }>>('api/v1/status/config')
  return (
    <>
      <h1>Configuration</h1>
      {answer !== null && <pre class="box">{answer.data.yaml}</pre>}
    </>
  )
}
