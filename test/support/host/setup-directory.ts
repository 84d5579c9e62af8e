// A temporary directory in which a test runs the commands of Promhive, git and a server, as a user would.
import { execFile } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'
import { freePort, Process, temporaryDirectory } from '../processes.ts'
import { node, program } from '../server.ts'

const gitSettings = ['-c', 'user.name=Ann', '-c', 'user.email=ann@example.org', '-c', 'core.excludesFile=/dev/null']

export function setupDirectory() {
  const { path, remove } = temporaryDirectory()
  const servers: Process[] = []
  onTestFinished(async () => {
    for (const server of servers) server.signal('SIGKILL')
    await Promise.all(servers.map(({ exited }) => exited))
    remove()
  })

  /** The exit code, a colon, and the output. */
  const execute = (file: string, args: readonly string[]): Promise<string> =>
    new Promise((resolve) => {
      const done = (error, stdout, stderr) => resolve(`${error?.code ?? 0}: ${stdout}${stderr}`)
      execFile(file, args, { cwd: path }, done).stdin!.end()
    })
  const run = (line: string) => execute(node, [program, ...line.split(' ')])
  return {
    path,
    run,
    git: (line: string) => execute('git', [...gitSettings, ...line.split(' ')]),
    read: (name: string) => readFileSync(join(path, name), 'utf8'),
    write: (name: string, text: string) => writeFileSync(join(path, name), text),
    /** Runs `promhive init` with free ports, and returns the URL of the server. */
    async init(flags: string): Promise<string> {
      const [web, alertmanager, closed] = [await freePort(), await freePort(), await freePort()]
      const addresses = `--web.listen-address=127.0.0.1:${web} --alertmanager.web.listen-address=127.0.0.1:${alertmanager}`
      const output = await run(`init --no-test --ports=${closed} ${addresses} ${flags}`)
      if (!output.startsWith('0: ')) throw new Error(output)
      return `http://127.0.0.1:${web}`
    },
    start(...flags: string[]): Process {
      const command = [node, program, 'start', '--storage.workers=1', ...flags]
      servers.push(new Process('sh', ['-c', 'cd "$0" && exec "$@"', path, ...command]))
      return servers.at(-1)!
    },
  }
}
