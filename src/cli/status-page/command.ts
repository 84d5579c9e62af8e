// The command line of `promhive status-page`. Each verb is one request to a running server.
import { resolve } from 'node:path'
import { Command, Option } from 'commander'
import { destinationKinds, statusPageLimits } from '../../../protocols/http/availability/status-page.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { defaultUrl } from '../init/local-service.ts'
import { onlyOnce } from '../tool/only-once.ts'
import type { ToolIo } from '../tool/tool-io.ts'
import { printChange, printNote, printSetup } from './output.ts'
import { addChecks, requestChange, requestSetup, type Form, type ServerFlags } from './requests.ts'
import { prepareForService } from './service-directory.ts'

type Flags<Own> = ServerFlags & Readonly<Partial<Own>>
type Verb = (name: string, description: string) => Command

const refusal = (message: string): Error => new PromhiveError('BAD_REQUEST', message)
const collect = (value: string, earlier: readonly string[] = []): string[] => [...earlier, value]

export function statusPageCommand(io: ToolIo, setExitCode: (code: number) => void): Command {
  const command = new Command('promhive status-page')
    .description('Sets up the public status page of a running server, and posts notes on it.')
    .exitOverride()
    .showHelpAfterError('Try --help.')
  const verb: Verb = (name, description) =>
    command
      .command(name)
      .description(description)
      .option('--url <url>', 'the server', defaultUrl(io))
      .option('--http.config.file <file>', 'file with the login', '')

  addServiceVerbs(verb, io)
  verb('list', 'Shows where the page is published, its services and its notes. Fails if publishing does.').action(
    async (flags: ServerFlags) => {
      const setup = await requestSetup(flags, io)
      printSetup(setup, io)
      if (setup.publications.some(({ problem }) => problem !== null)) setExitCode(1)
    },
  )
  addNoteVerb(verb, io)
  addSetupVerbs(verb, io)
  return onlyOnce(command, { repeatable: ['--service'] })
}

function addServiceVerbs(verb: Verb, io: ToolIo): void {
  verb('add', 'Shows checks on the page, as one service with a public name. An existing service gets them too.')
    .argument('<target...>', 'its name or address, as `promhive list` shows it')
    .requiredOption('--as <name>', 'the name that the page shows')
    .option('--job <job>', 'the job of the target, if several have its name')
    .option('--team <team>', 'the team of the target, if several have its name')
    .action(async (targets: string[], flags: Flags<{ as: string; job: string; team: string }>) => {
      const form = { name: flags.as, target: targets, job: flags.job, team: flags.team }
      printChange(`The status page has the service ${flags.as}.`, await addChecks(form, flags, io), io)
    })

  verb('rename', 'Gives a service another public name. Its badge keeps its address.')
    .argument('<service>', 'its present name')
    .argument('<name>', 'its new name')
    .action(async (service: string, name: string, flags: ServerFlags) => {
      printChange(
        `Renamed ${service} to ${name}.`,
        await requestChange('services/rename', { service, name }, flags, io),
        io,
      )
    })

  verb('remove', 'Removes a service from the page, or a check from its services. The checks go on running.')
    .argument('<service>', 'its public name, or a target')
    .action(async (service: string, flags: ServerFlags) => {
      printChange(
        'Removed it from the status page.',
        await requestChange('services/remove', { service }, flags, io),
        io,
      )
    })
}

type NoteFlags = Flags<{ service: string[]; update: true; end: true; remove: true; id: string }>

function addNoteVerb(verb: Verb, io: ToolIo): void {
  verb('note', 'Posts a note on the page, or changes the open one.')
    .argument('[text]', 'plain text, for everybody to read')
    .option('--service <name>', 'a service that a new note concerns; may be repeated', collect)
    .addOption(new Option('--update', 'add the text to the open note').conflicts(['service', 'end', 'remove']))
    .addOption(new Option('--end', 'end the open note, with the text if given').conflicts(['service', 'remove']))
    .addOption(new Option('--remove', 'remove a note that was a mistake, with all its texts').conflicts('service'))
    .option('--id <id>', 'the note, if it is not the only open one; `list` shows it')
    .action(async (text: string | undefined, flags: NoteFlags) => {
      const action = (['update', 'end', 'remove'] as const).find((name) => flags[name]) ?? 'post'
      if (action === 'post' && flags.id !== undefined) throw refusal('--id needs --update, --end or --remove')
      if (action === 'remove' && text !== undefined) throw refusal('--remove takes no text: name the note with --id')
      if (text === undefined && (action === 'post' || action === 'update')) throw refusal('give the text of the note')

      const setup =
        action === 'post'
          ? await requestChange('notes', { text, service: flags.service }, flags, io)
          : await requestChange(`notes/${action}`, { text, note: flags.id ?? '' }, flags, io)
      printNote(action, setup, io)
    })
}

type DestinationFlags<Value> = Flags<{ listen: Value; directory: Value; bucket: true }>

function addSetupVerbs(verb: Verb, io: ToolIo): void {
  verb('set', 'Changes how the page looks.')
    .option('--title <text>', 'its heading')
    .option('--link <url>', "where the title leads; '' for nowhere")
    .option(
      '--logo <file>',
      `a PNG, JPEG, WebP or SVG image of up to ${statusPageLimits.logoBytesMax >> 10} KiB; '' for none`,
    )
    .option('--timezone <name>', "that of its days and times, such as Europe/Berlin. Default: the server's")
    .action(async (flags: Flags<{ title: string; link: string; logo: string; timezone: string }>) => {
      const { title, link, timezone } = flags
      const form = { title, link, timezone, logo: flags.logo && readLogo(flags.logo, io) }
      if (isEmpty(form)) throw refusal('give --title, --link, --logo or --timezone')
      printChange('Changed the status page.', await requestChange('settings', form, flags, io), io)
    })

  verb('publish', 'Makes the page public. Destinations of another kind stay.')
    .option('--listen <address>', 'serve it at an address of its own, such as :8080')
    .option('--directory <path>', 'write it to a new or empty directory on the server, such as /var/www/status')
    .option('--bucket', 'write it to the bucket that status-page-bucket.yml describes, beside prometheus.yml')
    .action(async (flags: DestinationFlags<string>) => {
      const { listen, directory, bucket } = flags
      if (!listen && !directory && !bucket) throw refusal('say where: give --listen=:8080, --directory or --bucket')
      if (listen === '' || directory === '') throw refusal('an address is empty. To stop publishing, use `off`')
      const form = { listen, directory: directory && resolve(directory), bucket: bucket && 'true' }
      if (form.directory !== undefined) prepareForService(form.directory, flags.url, io)
      printChange('Published the status page.', await requestChange('destinations', form, flags, io), io)
    })

  verb('off', 'Stops publishing, and removes the published files. Services and notes are kept.')
    .option('--listen', 'only at the listen address')
    .option('--directory', 'only to the directory')
    .option('--bucket', 'only to the bucket')
    .action(async (flags: DestinationFlags<true>) => {
      const chosen = destinationKinds.filter((kind) => flags[kind])
      const form = Object.fromEntries((chosen.length > 0 ? chosen : destinationKinds).map((kind) => [kind, '']))
      printChange('Stopped publishing there.', await requestChange('destinations', form, flags, io), io)
    })
}

const isEmpty = (form: Form): boolean => Object.values(form).every((value) => value === undefined)

/** One byte beyond the limit is enough for the server to refuse it. */
function readLogo(path: string, io: ToolIo): string {
  const bytes = io.readFile(path)
  if (bytes.length === 0) throw refusal(`cannot use ${path}: it is empty`)
  return bytes.subarray(0, statusPageLimits.logoBytesMax + 1).toBase64()
}
