// The receiver of a route, with a mark if it has no integrations.
import { BellOff, type IconNode } from 'lucide'
import { Icon } from '../../design/icon.tsx'

export const ReceiverName = ({
  name,
  icon,
  notifies,
}: Readonly<{ name: string; icon: IconNode; notifies: boolean }>) => (
  <span>
    <b>
      <Icon of={notifies ? icon : BellOff} class="quiet" /> {name}
    </b>{' '}
    {!notifies && <span class="quiet small">has no integrations, and notifies nobody</span>}
  </span>
)
