import { expect, it } from 'vitest'
import { templateData } from '../../../src/alerting/templates/data.ts'
import { openTemplates } from '../../../src/alerting/templates/templates.ts'
import { sampleNotification } from '../../../src/cli/amtool/templates.ts'
import { destinationsOf } from '../../../src/cli/init/destinations.ts'
import { alertmanagerFile } from '../../../src/cli/init/files.ts'
import { parseAlertmanagerConfig } from '../../../src/config/alertmanager/alertmanager-config.ts'
import { simulatedClock } from '../../../src/ports/simulated/clock.ts'

it('gives Slack the summary of each alert', () => {
  const { config } = parseAlertmanagerConfig(alertmanagerFile(destinationsOf({ slack: 'http://127.0.0.1:1/' })), 'alertmanager.yml')
  const { templates } = openTemplates([], simulatedClock(0))
  const { text } = templates.text(config.receivers[0].slack_configs[0].text, templateData(sampleNotification(0)))
  expect(text).toBe('firing: a.example.com does not answer\nresolved: b.example.com does not answer\n')
})
