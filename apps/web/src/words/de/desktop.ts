export default {
  'Get the desktop app': 'Desktop-App holen',
  'Install it': 'Installieren',
  'The app keeps a folder on your computer identical to your files, and works offline.':
    'Die App hält einen Ordner auf deinem Computer mit deinen Dateien synchron und funktioniert auch offline.',
  'Start CloudSync and enter this address. Your browser then asks you to approve the device.':
    'Starte CloudSync und gib diese Adresse ein. Danach bestätigst du das Gerät im Browser.',
  'Server address': 'Adresse des Servers',
  'Or use a terminal': 'Oder im Terminal',
  'This also works on a machine without a browser.': 'Das geht auch auf einem Rechner ohne Browser.',
  'This server offers no downloads yet. Ask an administrator for the app.':
    'Dieser Server bietet noch keine Downloads an. Die App bekommst du von der Verwaltung.',
  'For this computer': 'Für diesen Computer',
  'For other computers': 'Für andere Computer',
  'There is no download for {system} here. Ask an administrator.':
    'Für {system} gibt es hier keinen Download. Frag die Verwaltung.',
  'Other file': 'Andere Datei',
  'Connect a device': 'Gerät verbinden',
  'Sign in to connect your device.': 'Melde dich an, um dein Gerät zu verbinden.',
  'Enter the code that your device shows. It is valid for ten minutes.':
    'Gib den Code ein, den dein Gerät anzeigt. Er gilt zehn Minuten lang.',
  'No device is waiting with this code. Check it, or start again on the device.':
    'Mit diesem Code wartet kein Gerät. Prüfe ihn, oder beginne auf dem Gerät von vorn.',
  Continue: 'Weiter',
  'Connect this device?': 'Dieses Gerät verbinden?',
  'Check that your device shows the same code.': 'Prüfe, ob dein Gerät denselben Code anzeigt.',
  Device: 'Gerät',
  'Network address': 'Netzwerkadresse',
  'Asked at': 'Angefragt',
  'The device will be able to read and change all your files. Approve it only if you started this sign-in yourself. If somebody sent you this link or code, deny it.':
    'Das Gerät kann danach alle deine Dateien lesen und ändern. Erlaube es nur, wenn du diese Anmeldung selbst begonnen hast. Hat dir jemand den Link oder Code geschickt, lehne ab.',
  Approve: 'Erlauben',
  Deny: 'Ablehnen',
  'Use another account': 'Anderes Konto verwenden',
  'Device approved': 'Gerät erlaubt',
  'Device denied': 'Gerät abgelehnt',
  'You can close this page and continue on the device. To sign it out later, go to your account.':
    'Du kannst diese Seite schließen und auf dem Gerät weitermachen. Abmelden kannst du es später in deinem Konto.',
  'It has no access to your files. You can close this page.':
    'Es hat keinen Zugriff auf deine Dateien. Du kannst diese Seite schließen.',
};
