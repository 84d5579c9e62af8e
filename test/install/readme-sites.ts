// Two Prometheus servers as they are before their operator opens the README. Both watch the shop of migration-site.ts.
import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { hashSync } from 'bcryptjs'
import { startSite, type Site } from './migration-site.ts'

const rules = 'groups: [{ name: shop, rules: [{ alert: Broken, expr: shop_broken == 1 }] }]\n'
const grouping = 'group_by: [alertname, part], group_wait: 1s, group_interval: 2s'

/** Debian's own files have no rule and no working receiver, so they get one of each, and the shop. */
export async function stockSite(name: string): Promise<Site> {
  const site = await startSite(name, { 'first_rules.yml': rules })
  // The test's network has no private address that the Alertmanager could advertise
  site.write('/etc/default/prometheus-alertmanager', 'ARGS="--cluster.listen-address="\n')
  await site.shell(`apt-get install prometheus-node-exporter; cd /etc/prometheus
    sed -i '/first_rules/s/# //' prometheus.yml
    echo "  - { job_name: shop, static_configs: [{ targets: ['shop:8000'] }] }" >> prometheus.yml
    sed -i '/^  routes:/a\\  - { receiver: pager, ${grouping} }' alertmanager.yml
    echo "- { name: pager, webhook_configs: [{ url: 'http://chat:8000/page' }] }" >> alertmanager.yml
    systemctl start prometheus prometheus-alertmanager prometheus-node-exporter`)
  return site
}

const unit = (name: string, flags: string): string => `[Service]
User=${name}
Group=${name}
ExecStart=/usr/local/bin/${name} --config.file=/etc/${name}/${name}.yml ${flags}
Restart=always
MemoryDenyWriteExecute=true
PrivateUsers=true
ProtectHome=true
ProtectSystem=strict
ReadWritePaths=/mnt/data/${name} /var/log/prometheus
[Install]
WantedBy=multi-user.target
`

const ansibleFiles = {
  '/etc/systemd/system/prometheus.service': unit(
    'prometheus',
    '--storage.tsdb.path=/mnt/data/prometheus --storage.tsdb.retention.time=30d --storage.tsdb.retention.size=0 ' +
      '--web.listen-address=0.0.0.0:9090 --web.external-url= --web.config.file=/etc/prometheus/web_config.yml',
  ),
  '/etc/systemd/system/alertmanager.service': unit(
    'alertmanager',
    '--cluster.listen-address= --storage.path=/mnt/data/alertmanager --web.external-url=http://localhost:9093/',
  ),
  '/etc/prometheus/prometheus.yml': `global: { scrape_interval: 5s, evaluation_interval: 5s, query_log_file: /var/log/prometheus/queries }
alerting: { alertmanagers: [{ static_configs: [{ targets: ['localhost:9093'] }] }] }
rule_files: [/etc/prometheus/rules/*.rules]
scrape_configs: [{ job_name: shop, file_sd_configs: [{ files: [/etc/prometheus/file_sd/shop.yml] }] }]
`,
  '/etc/prometheus/rules/ansible_managed.rules': rules,
  '/etc/prometheus/file_sd/shop.yml': "- targets: ['shop:8000']\n",
  '/etc/prometheus/web_config.yml': `basic_auth_users: { admin: '${hashSync('secret', 4)}' }\n`,
  '/etc/alertmanager/alertmanager.yml': `templates: [/etc/alertmanager/templates/*.tmpl]
route: { receiver: pager, ${grouping} }
receivers:
  - name: pager
    webhook_configs: [{ url: 'http://chat:8000/page', http_config: { authorization: { credentials_file: token } } }]
`,
  '/etc/alertmanager/token': 'token',
  '/srv/client.yml': 'basic_auth: { username: admin, password: secret }\n',
}

/** Units and files like those of the Ansible roles, with a password. Real blocks fill 60 % of its data disk. */
export async function ansibleSite(name: string): Promise<Site> {
  // Mounted outside of the machine, so that it survives a reboot
  const disk = `${process.env['DEBIAN_MACHINES']}/${name}/disks/data`
  execFileSync('mount', ['--mkdir', '-t', 'tmpfs', '-o', 'size=400m,mode=755', 'tmpfs', disk])

  const site = await startSite(name, {})
  await site.shell(`systemctl disable prometheus prometheus-alertmanager; useradd --system alertmanager
    cp /usr/bin/prometheus /usr/local/bin; cp /usr/bin/prometheus-alertmanager /usr/local/bin/alertmanager
    install -d -o alertmanager -g alertmanager /mnt/data/alertmanager /etc/alertmanager{,/templates}
    install -d -m 770 -g prometheus /etc/prometheus{,/rules,/file_sd}
    install -d -o prometheus /var/log/prometheus`)
  for (const [path, text] of Object.entries(ansibleFiles)) site.write(path, text)

  // Long label values make large blocks quickly. These are too far apart to be merged
  for (let block = 1; block <= 8; block++) {
    const second = Math.floor(Date.now() / 1000) - block * 3 * 86_400
    const lines = Array.from({ length: 3_900 }, () => `bulk{id="${randomBytes(2_000).toString('hex')}"} 1 ${second}\n`)
    site.write('/srv/bulk.txt', `${lines.join('')}# EOF\n`)
    await site.shell(
      'runuser -u prometheus -- promtool tsdb create-blocks-from openmetrics bulk.txt /var/lib/prometheus/metrics2',
    )
  }

  // promtool preallocates more than the data disk has
  await site.shell(`mv /var/lib/prometheus/metrics2 /mnt/data/prometheus
    chown alertmanager: /etc/alertmanager/*; chmod 640 /etc/alertmanager/{token,alertmanager.yml}
    systemctl enable --now prometheus alertmanager`)
  return site
}
