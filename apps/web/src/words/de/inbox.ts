export default {
  '{who} mentioned you in {name}.': '{who} hat dich in {name} erwähnt.',
  '{who} answered you in {name}.': '{who} hat dir in {name} geantwortet.',
  'Your request has brought files to {name}.': 'Auf deine Anfrage sind Dateien in {name} angekommen.',
  'A device of {who} has overwritten or deleted {files}, such as {name}.':
    'Ein Gerät von {who} hat {files} überschrieben oder gelöscht, etwa {name}.',
  'An app wants to send changes to {name}, which other people may read.':
    'Eine App möchte Änderungen nach {name} senden, wo andere mitlesen können.',
  'An app may have changes for {name} from before your access to it ended.':
    'Eine App hat vielleicht Änderungen für {name} aus der Zeit, bevor dein Zugriff endete.',
  Allow: 'Erlauben',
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
