// The symbols of Grafana's units, by their ids.

type Symbols = ReadonlyMap<string, string>
const table = (symbols: Readonly<Record<string, string>>): Symbols => new Map(Object.entries(symbols))

/** Units that are never scaled. A unit whose id is its symbol, such as `dB`, needs no entry. */
export const fixedSymbols = table({
  humidity: '%H', pixel: 'px', accMS2: 'm/sec²', accFS2: 'f/sec²', accG: 'g', degree: '°', radian: 'rad', dBm: 'dbm',
  areaM2: 'm²', areaF2: 'ft²', areaMI2: 'mi²', acres: 'ac', hectares: 'ha', m3: 'm³', Nm3: 'Nm³', dm3: 'dm³',
  gallons: 'gal', conppb: 'ppb', conngm3: 'ng/m³', conngNm3: 'ng/Nm³', conμgm3: 'μg/m³', conμgNm3: 'μg/Nm³',
  conmgm3: 'mg/m³', conmgNm3: 'mg/Nm³', congm3: 'g/m³', congNm3: 'g/Nm³', conmgdL: 'mg/dL', conmmolL: 'mmol/L',
  flowgpm: 'gpm', flowcms: 'cms', flowcfs: 'cfs', flowcfm: 'cfm', litreh: 'L/h', flowlpm: 'L/min', flowmlpm: 'mL/min',
  masslb: 'lb', masst: 't', lengthcm: 'cm', lengthin: 'in', lengthft: 'ft', lengthmi: 'mi',
  pressurehpa: 'hPa', pressurekpa: 'kPa', pressurehg: '"Hg', rotrpm: 'rpm', rotrads: 'rad/s', rotdegs: '°/s',
  celsius: '°C', fahrenheit: '°F', farenheit: '°F', kelvin: 'K', velocityms: 'm/s', velocitykmh: 'km/h',
  velocitymph: 'mph', velocityknot: 'kn',
}) // prettier-ignore

/** Units with SI prefixes. `k W` means that values are kilowatts. */
export const siSymbols = table({
  sishort: '', candela: 'cd', lumens: 'Lm', pps: 'p/s', Bps: 'B/s', bps: 'b/s', joule: 'J', ev: 'eV', litre: 'L',
  mlitre: 'm L', watt: 'W', kwatt: 'k W', megwatt: 'M W', gwatt: 'G W', mwatt: 'm W', Wm2: 'W/m²',
  voltamp: 'VA', kvoltamp: 'k VA', voltampreact: 'VAr', kvoltampreact: 'k VAr',
  watth: 'Wh', watthperkg: 'Wh/kg', kwatth: 'k Wh', kwattm: 'k W-Min', mwatth: 'M Wh', amph: 'Ah', kamph: 'k Ah',
  mamph: 'm Ah', amp: 'A', kamp: 'k A', mamp: 'm A', volt: 'V', kvolt: 'k V', mvolt: 'm V', ohm: 'Ω', mohm: 'm Ω',
  kohm: 'k Ω', Mohm: 'M Ω', farad: 'F', µfarad: 'µ F', nfarad: 'n F', pfarad: 'p F', ffarad: 'f F', henry: 'H',
  mhenry: 'm H', µhenry: 'µ H',
  forceNm: 'Nm', forcekNm: 'k Nm', forceN: 'N', forcekN: 'k N', massmg: 'm g', massg: 'g', masskg: 'k g',
  lengthmm: 'm m', lengthm: 'm', lengthkm: 'k m', pressurembar: 'm bar', pressurebar: 'bar', pressurekbar: 'k bar',
  pressurepa: 'Pa', radbq: 'Bq', radci: 'Ci', radgy: 'Gy', radrad: 'rad', radsv: 'Sv', radmsv: 'm Sv', radusv: 'µ Sv',
  radrem: 'rem', radexpckg: 'C/kg', radr: 'R', radsvh: 'Sv/h', radmsvh: 'm Sv/h', radusvh: 'µ Sv/h', hertz: 'Hz',
  rothz: 'Hz', rotkhz: 'k Hz', rotmhz: 'M Hz', rotghz: 'G Hz',
}) // prettier-ignore

/** Rates, whose numbers are shortened like counts: `1.5K req/s`. */
export const rateSymbols = table({
  cps: 'c/s', ops: 'ops/s', reqps: 'req/s', rps: 'rd/s', wps: 'wr/s', iops: 'io/s', eps: 'evt/s', mps: 'msg/s',
  recps: 'rec/s', rowsps: 'rows/s', cpm: 'c/m', opm: 'ops/m', reqpm: 'req/m', rpm: 'rd/m', wpm: 'wr/m', epm: 'evts/m',
  mpm: 'msgs/m', recpm: 'rec/m', rowspm: 'rows/m',
}) // prettier-ignore

/**
 * Symbols before the amount, by the code in an id such as `currencyUSD`. Currencies that neither of the following
 * tables lists have their code as their symbol.
 */
export const leadingCurrencies = table({
  USD: '$', GBP: '£', EUR: '€', JPY: '¥', CNY: '¥', RUB: '₽', UAH: '₴', BRL: 'R$', CZK: 'czk', BTC: '฿', ZAR: 'R',
  INR: '₹', KRW: '₩', IDR: 'Rp', MYR: 'RM', PYG: '₲', ILS: '₪',
}) // prettier-ignore

/** Symbols after the amount. */
export const trailingCurrencies = table({ DKK: 'kr', ISK: 'kr', NOK: 'kr', SEK: 'kr', VND: 'đ', TRY: '₺' })
