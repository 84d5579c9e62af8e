// The units that the editor offers, by Grafana's names for them.

export const unitGroups: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  Numbers: {
    '': 'None',
    short: 'Short (K, Mil)',
    locale: 'With separators',
    sci: 'Scientific',
    percent: 'Percent (0 to 100)',
    percentunit: 'Percent (0 to 1)',
  },
  Time: {
    ns: 'Nanoseconds',
    µs: 'Microseconds',
    ms: 'Milliseconds',
    s: 'Seconds',
    m: 'Minutes',
    h: 'Hours',
    d: 'Days',
    dtdurations: 'Duration in words, from seconds',
  },
  Data: {
    bytes: 'Bytes (KiB, MiB)',
    decbytes: 'Bytes (kB, MB)',
    bits: 'Bits (Kib, Mib)',
    decbits: 'Bits (kb, Mb)',
    kbytes: 'Kibibytes',
    mbytes: 'Mebibytes',
    gbytes: 'Gibibytes',
  },
  'Data rate': {
    binBps: 'Bytes per second (KiB/s)',
    Bps: 'Bytes per second (kB/s)',
    bps: 'Bits per second (kb/s)',
    pps: 'Packets per second',
  },
  Throughput: {
    'count:/s': 'Per second',
    reqps: 'Requests per second',
    ops: 'Operations per second',
    iops: 'I/O operations per second',
    rps: 'Reads per second',
    wps: 'Writes per second',
    reqpm: 'Requests per minute',
  },
  Date: { dateTimeAsIso: 'Date and time, from milliseconds', dateTimeFromNow: 'Time from now, from milliseconds' },
  Physical: {
    celsius: 'Celsius',
    fahrenheit: 'Fahrenheit',
    humidity: 'Humidity',
    watt: 'Watts',
    kwatth: 'Kilowatt hours',
    joule: 'Joules',
    volt: 'Volts',
    amp: 'Amperes',
    hertz: 'Hertz',
    rotrpm: 'Revolutions per minute',
  },
  Currency: { currencyUSD: 'Dollars', currencyEUR: 'Euros', currencyGBP: 'Pounds' },
  Boolean: { bool: 'True or false', bool_yes_no: 'Yes or no', bool_on_off: 'On or off' },
}

export const unitNames: ReadonlyMap<string, string> = new Map(
  Object.values(unitGroups).flatMap((units) => Object.entries(units)),
)
