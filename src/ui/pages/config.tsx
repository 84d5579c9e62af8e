// /config: the current configuration.
import { useApi } from '../server/load.ts'
import { Problem } from '../parts/elements.tsx'

export default function ConfigPage() {
  const { answer, problem } = useApi<Readonly<{ yaml: string }>>('api/v1/status/config')
  return (
    <>
      <h1>Configuration</h1>
      <Problem text={problem} waits={answer === null} />
      {answer !== null && <pre class="box">{answer.data.yaml}</pre>}
    </>
  )
}
