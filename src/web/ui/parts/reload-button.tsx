// For notices that only a reload of the page can end.
import { Button } from '../design/button.tsx'

export const ReloadButton = () => (
  <Button kind="link" onClick={() => location.reload()}>
    Reload
  </Button>
)
