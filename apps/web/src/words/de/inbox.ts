export default {
  '{who} mentioned you in {name}.': '{who} hat dich in {name} erwähnt.',
  '{who} answered you in {name}.': '{who} hat dir in {name} geantwortet.',
  'Your request has brought files to {name}.': 'Auf deine Anfrage sind Dateien in {name} angekommen.',
  'A device of {who} has overwritten or deleted {files}, such as {name}.':
    'Ein Gerät von {who} hat {files} überschrieben oder gelöscht, etwa {name}.',
  Inbox: 'Posteingang',
  'Shares, mentions, answers, requested files and alarms appear here.':
    'Hier erscheinen Freigaben, Erwähnungen, Antworten, angefragte Dateien und Alarme.',
  'For each item': 'Für jeden Eintrag',
  'Once a day': 'Einmal am Tag',
  'Never, except for alarms': 'Nie, außer bei Alarmen',
  'To get emails, confirm your address under “Account”.':
    'Um E-Mails zu bekommen, bestätige deine Adresse unter „Konto“.',
  'Email me': 'E-Mail an mich',
};
