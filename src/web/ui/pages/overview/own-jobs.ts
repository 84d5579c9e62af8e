// The usual names of the jobs by which the monitoring scrapes itself.
export const ownJobs = ['prometheus', 'promhive', 'alertmanager']
