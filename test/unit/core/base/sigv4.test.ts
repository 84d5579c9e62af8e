import { expect, it } from 'vitest'
import { signRequest } from '../../../../src/core/base/aws/sigv4.ts'

it("signs the request of AWS' own documentation", () => {
  const request = {
    method: 'GET',
    url: 'https://iam.amazonaws.com/?Action=ListUsers&Version=2010-05-08',
    headers: { 'Content-Type': 'application/x-www-form-urlencoded; charset=utf-8' },
    body: '',
  }
  const credentials = {
    accessKey: 'AKIDEXAMPLE',
    secretKey: 'wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY',
    sessionToken: '',
  }
  const headers = signRequest(
    request,
    { region: 'us-east-1', service: 'iam' },
    credentials,
    Date.parse('2015-08-30T12:36:00Z'),
  )
  expect(headers).toEqual({
    ...request.headers,
    'X-Amz-Date': '20150830T123600Z',
    Authorization:
      'AWS4-HMAC-SHA256 Credential=AKIDEXAMPLE/20150830/us-east-1/iam/aws4_request, SignedHeaders=content-type;host;x-amz-date, Signature=5d672d79c15b13162d9279b0855cfba6789a8edb4c82c400e06b5924a6f2b5d7',
  })
})

it.each([
  ['/?Id.10=b&Id.1=a&Id=d&Id=c', '66fde66d74b156808cab6cbe38f0713f1eac4a56b4bba9d558449f2ce1df55df'],
  ['/a:b@c/d%20e%2Ff', 'd472e12afa0bb40a3b47b027a437b807d2858ecc366ce934d57728e9f5743e23'],
  ['/%ff', '2cb609f89b1fd3a6ed0950334327e8a9420d53393fd06680c4818bf102036c70'],
])('signs %s like botocore', (target, signature) => {
  const request = { method: 'GET', url: `https://127.0.0.1${target}`, headers: {}, body: '' }
  const headers = signRequest(
    request,
    { region: 'us-east-1', service: 'aps' },
    { accessKey: 'key', secretKey: 'secret', sessionToken: '' },
    0,
  )
  expect(headers['Authorization']).toContain(`Signature=${signature}`)
})
