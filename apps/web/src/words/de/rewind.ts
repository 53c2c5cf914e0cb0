export default {
  // Choosing
  Rewind: 'Zurückspulen',
  'Rewind {name}': '{name} zurückspulen',
  'Rewind this folder…': 'Diesen Ordner zurückspulen …',
  'Rewind to this time…': 'Hierher zurückspulen …',
  'Time range': 'Zeitraum',
  Hour: 'Stunde',
  Day: 'Tag',
  Week: 'Woche',
  '30 days': '30 Tage',
  Now: 'Jetzt',
  'Changes over time': 'Änderungen im Lauf der Zeit',
  'No bar is chosen': 'Kein Balken gewählt',
  'The chart may also count changes outside this folder.':
    'Das Diagramm kann auch Änderungen außerhalb dieses Ordners zählen.',
  'Go back to': 'Zurück auf',
  'Changes to undo': 'Was zurückgenommen wird',
  'My changes and anyone’s deletions': 'Meine Änderungen, alles Gelöschte',
  'Everyone’s changes': 'Die Änderungen aller',
  'Only this browser': 'Nur dieser Browser',
  'Only {name} (added {time})': 'Nur {name} (hinzugefügt: {time})',
  'Only the device that caused the alarm': 'Nur das Gerät aus dem Alarm',
  'Other people’s edits stay.': 'Was andere bearbeitet haben, bleibt.',
  'Other people’s edits are undone too.': 'Auch was andere bearbeitet haben, wird zurückgenommen.',
  'Changes from other devices stay.': 'Änderungen von anderen Geräten bleiben.',
  // Preview
  'What would change': 'Was sich ändern würde',
  'Choose the bar where things went wrong, or enter a time.':
    'Wähle den Balken, ab dem etwas schiefging, oder gib einen Zeitpunkt ein.',
  'Checking…': 'Wird geprüft …',
  'Nothing would change.': 'Es würde sich nichts ändern.',
  'Nothing changes until you confirm, and you can undo it afterwards.':
    'Erst wenn du bestätigst, ändert sich etwas, und du kannst es danach rückgängig machen.',
  'Back to the earlier content': 'Zurück zum früheren Inhalt',
  'Back to an older version, as the one of that time is gone':
    'Zurück zu einer älteren Version, weil die von damals fehlt',
  'Back from the trash': 'Zurück aus dem Papierkorb',
  'Back to the earlier name or place': 'Zurück zum früheren Namen oder Ort',
  'To the trash, as added later': 'In den Papierkorb, weil später hinzugefügt',
  'Deleted forever, back to the trash or the older versions':
    'Endgültig gelöscht, zurück in den Papierkorb oder zu den älteren Versionen',
  'Left alone, as changed by another person or device':
    'Unverändert, weil von einer anderen Person oder einem anderen Gerät geändert',
  'Cannot be brought back': 'Lässt sich nicht zurückholen',
  'now {path}': 'jetzt {path}',
  'It was deleted forever.': 'Es wurde endgültig gelöscht.',
  'Its earlier versions were deleted forever.': 'Die früheren Versionen wurden endgültig gelöscht.',
  'It was deleted forever, or moved to a folder that you cannot change.':
    'Es wurde endgültig gelöscht oder in einen Ordner verschoben, den du nicht ändern darfst.',
  'Someone else has deleted or moved its folder.': 'Jemand anders hat den Ordner gelöscht oder verschoben.',
  // Progress and result
  'Rewinding… This goes on if you close the window.':
    'Wird zurückgespult … Das geht weiter, wenn du das Fenster schließt.',
  Hide: 'Ausblenden',
  'The rewind is finished with {changes}.': 'Mit {changes} zurückgespult.',
  'The rewind was undone with {changes}.': 'Das Zurückspulen wurde mit {changes} rückgängig gemacht.',
  'Finished with {changes}, but {items} could not be brought back.':
    'Mit {changes} beendet. Nicht zurückgeholt: {items}.',
  'Nothing was changed.': 'Es wurde nichts geändert.',
  'This rewind is no longer listed. Check the folder to see what it has changed.':
    'Dieser Vorgang steht nicht mehr in der Liste. Sieh im Ordner nach, was er geändert hat.',
  'Latest rewinds': 'Zuletzt zurückgespult',
  'Back to: {time}': 'Zurück auf: {time}',
  '{path} back to: {time}': '{path} zurück auf: {time}',
  // Protection window
  'For {span}, a rewind can still bring it back. After that, this cannot be undone.':
    'Noch {span} lang lässt es sich durch Zurückspulen zurückholen. Danach geht das nicht mehr.',
  'The server keeps them for another {span}, so that a rewind can bring them back.':
    'Der Server behält sie noch {span} lang, damit sie sich durch Zurückspulen zurückholen lassen.',
  // Alarms
  'A device of {who}': 'Ein Gerät von {who}',
  '{device} seems to have encrypted at least {files}.':
    '{device} hat anscheinend mindestens {files} verschlüsselt.',
  '{device} has deleted at least {files}.': '{device} hat mindestens {files} gelöscht.',
  'Since: {time}. For example: {name}.': 'Seit: {time}. Zum Beispiel: {name}.',
  'Review and rewind': 'Prüfen und zurückspulen',
  'Sign the device out': 'Gerät abmelden',
  'This was me': 'Das war ich',
  '{device} was signed out.': '{device} wurde abgemeldet.',
  '{device} is still signed in. Sign it out first, or it may damage the files again.':
    '{device} ist noch angemeldet. Melde das Gerät zuerst ab, sonst kann es die Dateien wieder beschädigen.',
  'Files may be in danger': 'Dateien sind vielleicht in Gefahr',
  'A device of {who} seems to have encrypted or deleted at least {count} files':
    'Ein Gerät von {who} hat anscheinend mindestens {count} Dateien verschlüsselt oder gelöscht',
  'an unknown person': 'einer unbekannten Person',
  'Only the changes by {who}': 'Nur die Änderungen von {who}',
  'Everyone else’s changes stay.': 'Die Änderungen aller anderen bleiben.',
  'The history covers the last {days}. Choose a later time.':
    'Der Verlauf umfasst die letzten {days}. Wähle einen späteren Zeitpunkt.',
};
