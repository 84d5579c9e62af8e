// Sends notifications to Telegram. Source: alertmanager notify/telegram.
import {
  alwaysPrinted,
  bool,
  field,
  filePath,
  goDuration,
  int,
  type Report,
  struct,
  text,
  type ValueOf,
} from '../../../../core/schema/schema.ts'
import { contentStatuses, exchange, omitEmpty, failureReasonOf, readSecret } from '../exchange.ts'
import { SendFailure } from '../failure.ts'
import { atMostOne, commonFields, secretOrFile, templated, webUrl } from '../fields.ts'
import { requireAny, orInherited, inheritSecret, type ReceiverGlobals } from '../global.ts'
import type { Integration, IntegrationDependencies, Send } from '../dependencies.ts'
import { characters, type SizeLimit } from '../size-limit.ts'
import { utf8Length } from '../../../../core/base/bytes.ts'

/** An entry of `telegram_configs`. `telegram.plain` is its type's name in error messages. */
const section = struct(
  'telegram.plain',
  {
    ...commonFields({ sendsResolvedByDefault: true }),
    api_url: alwaysPrinted(webUrl()),
    ...secretOrFile('bot_token'),
    chat_id: field(int('int64')),
    chat_id_file: field(filePath()),
    message_thread_id: field(int()),
    message: templated('telegram.default.message'),
    disable_notifications: field(bool()),
    parse_mode: field(text(), 'HTML'),
    timeout: alwaysPrinted(goDuration()),
  },
  {
    check(value, report) {
      atMostOne(value, report, 'bot_token', 'bot_token_file')
      if (value.chat_id === 0 && value.chat_id_file === '')
        report(null, 'missing chat_id or chat_id_file on telegram_config')
      atMostOne(value, report, 'chat_id', 'chat_id_file')
      if (!['', 'Markdown', 'MarkdownV2', 'HTML'].includes(value.parse_mode)) {
        report(
          'parse_mode',
          'unknown parse_mode on telegram_config, must be Markdown, MarkdownV2, HTML or empty string',
        )
      }
    },
  },
)
type TelegramOptions = ValueOf<typeof section>

export const telegram: Integration<TelegramOptions> = { section, inherit, open }

function inherit(entry: TelegramOptions, global: ReceiverGlobals, report: Report): Partial<TelegramOptions> {
  const token = inheritSecret(
    'bot_token',
    'bot_token_file',
    entry,
    global.telegram_bot_token,
    global.telegram_bot_token_file,
  )
  requireAny(report, [token.bot_token, token.bot_token_file], 'missing bot_token or bot_token_file on telegram_config')
  return { api_url: orInherited(entry.api_url, global.telegram_api_url), ...token }
}

const htmlTag = /<\/?[a-z][^<>]*>/gi
/** Telegram knows four named character references, and numeric ones. Other text counts as written. */
const characterReference = /&(?:(?:lt|gt|amp|quot)(?![a-z])|#\d{1,7}|#x[\da-f]{1,6});?/gi

/** Length of a message as Telegram counts it: without tags, and with one character for each character reference. */
function shownLength(html: string): number {
  const shown = html.replace(htmlTag, '').replace(characterReference, '.')
  return Array.from(shown).length
}

const lengthMax = 4096
const textLimit = characters(lengthMax)
/** The limit of a message including its tags. */
const markupBytesMax = 32_768
const htmlLimit: SizeLimit = {
  max: lengthMax,
  sizeOf: (html) => (utf8Length(html) > markupBytesMax ? Infinity : shownLength(html)),
}

/** Errors about the destination. They have status 400 like refused content, but plain text would not help. */
const wrongDestination = /chat not found|thread not found|topic_closed|not enough rights/i

/** The `parse_mode` that sends a text without formatting. */
const unformatted = ''
/** How much of an invalid chat id an error message quotes. */
const quotedLengthMax = 50

/** Nearly all errors of Telegram are temporary, so they are retried. */
function open(options: TelegramOptions, { client, files }: IntegrationDependencies): Send {
  const isHtml = options.parse_mode === 'HTML'
  return async ({ texts, plain, signal, logger }) => {
    const token = readSecret(options.bot_token, options.bot_token_file, files, 'bot_token_file')
    // A `chat_id` of 0 is not set, and the id is then read from the file
    const inlineChatId = options.chat_id === 0 ? '' : String(options.chat_id)
    const configuredChatId = readSecret(inlineChatId, options.chat_id_file, files, 'chat_id_file')
    if (!/^-?\d+$/.test(configuredChatId)) {
      const quoted = configuredChatId.slice(0, quotedLengthMax)
      throw new SendFailure(`cannot read chat_id_file: "${quoted}" is not a number`, { retry: true })
    }
    const url = `${options.api_url.replace(/\/+$/, '')}/bot${token}/sendMessage`

    const send = async (text: string, parseMode: string, chatId = configuredChatId): Promise<void> => {
      const json = omitEmpty({
        chat_id: chatId,
        disable_notification: options.disable_notifications ? 'true' : '',
        disable_web_page_preview: 'true',
        message_thread_id: options.message_thread_id === 0 ? '' : String(options.message_thread_id),
        parse_mode: parseMode,
        text,
      })
      const response = await exchange(client, { url, json, timeoutMs: options.timeout }, signal)
      const reply = response.json
      if (reply['ok'] === true) return

      const parameters = (reply['parameters'] ?? {}) as Readonly<Record<string, unknown>>
      const { retry_after: retryAfterSeconds, migrate_to_chat_id: newChatId } = parameters
      const hasMoved = typeof newChatId === 'number' && String(newChatId) !== chatId
      // Only the configured chat is followed to its new id, so that this cannot loop
      if (hasMoved && chatId === configuredChatId) {
        logger.warn({ chat_id: newChatId }, 'The Telegram group has become a supergroup; change chat_id to its new id')
        return send(text, parseMode, String(newChatId))
      }

      const code = typeof reply['error_code'] === 'number' ? reply['error_code'] : response.status
      const description = reply['description'] ?? `unexpected status code ${response.status}`
      const why = `telegram: ${String(description)} (${code})`
      const isContent = contentStatuses.includes(code) && !wrongDestination.test(why)
      throw new SendFailure(why, {
        retry: true,
        reason: failureReasonOf(code),
        waitMs: typeof retryAfterSeconds === 'number' ? retryAfterSeconds * 1000 : 0,
        isContent,
      })
    }

    if (plain !== null) return send(plain.text(), unformatted)

    const fitted = texts.fittedBody(options.message, isHtml ? htmlLimit : textLimit, isHtml ? 'html' : 'text')
    // Telegram would refuse Markdown whose markup was cut, and the unescaped punctuation of plain text
    const isValidMarkdown = fitted.shortened !== 'cut' && fitted.isFallback !== true
    try {
      await send(fitted.text, isHtml || isValidMarkdown ? options.parse_mode : unformatted)
    } catch (thrown) {
      // A single unpaired underscore in a label makes Telegram refuse the markup. Send the same text without
      // formatting, because unlike the simpler message it still has the annotations.
      if (!(thrown instanceof SendFailure) || !/can't parse entities/i.test(thrown.message)) throw thrown
      await send(texts.body(options.message, textLimit), unformatted)
      // Records and logs that people got a simpler message than the configured one
      texts.fallBack({ reason: 'refused', message: thrown.message })
    }
  }
}
